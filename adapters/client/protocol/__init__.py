"""Kafka's protocol below single requests: primitive types, error codes, compression, rights in bit fields."""
