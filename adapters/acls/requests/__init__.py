"""Implements the Kafka requests for ACLs, SCRAM users and quotas, with one module for each."""
