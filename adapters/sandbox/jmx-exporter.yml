# The MBeans that ktui reads. A scrape of all MBeans, or one that applies rules, costs far more CPU.
includeObjectNames:
  - "kafka.network:type=RequestMetrics,name=*TimeMs,request=Produce"
  - "kafka.network:type=RequestMetrics,name=ThrottleTimeMs,request=FetchConsumer"
  - "kafka.network:type=RequestMetrics,name=*RequestsPerSec,*"
  - "kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent"
  - "kafka.server:type=KafkaRequestHandlerPool,*"
  - "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,*"
  - "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,*"
  - "kafka.server:type=Produce,*"
  - "kafka.server:type=Fetch,*"
