"""The Kafka client: connections, the wire protocol, requests and record batches."""
