spring:
  kafka:
    bootstrap-servers: BROKER_ADDRESS
    security:
      protocol: SASL_PLAINTEXT
    properties:
      sasl.mechanism: PLAIN
      sasl.jaas.config: org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="sunny meadow";
