current-cluster: a
clusters:
- name: a
  brokers:
  - BROKER_ADDRESS
  SASL:
    mechanism: PLAIN
    username: admin
    password: sunny meadow
  security-protocol: SASL_PLAINTEXT
