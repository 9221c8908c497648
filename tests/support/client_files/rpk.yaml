version: 7
current_profile: a
profiles:
  - name: a
    kafka_api:
      brokers:
        - BROKER_ADDRESS
      sasl:
        user: admin
        password: sunny meadow
        mechanism: PLAIN
