contexts:
  default:
    brokers:
      - BROKER_ADDRESS
    sasl:
      enabled: true
      username: admin
      password: sunny meadow
      mechanism: plaintext
