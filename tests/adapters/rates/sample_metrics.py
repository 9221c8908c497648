"""Sample output of a metrics exporter."""

STRIMZI = """\
# HELP kafka_server_brokertopicmetrics_bytesin_total Attribute exposed for management
# TYPE kafka_server_brokertopicmetrics_bytesin_total counter
kafka_server_brokertopicmetrics_bytesin_total 1500.0
kafka_server_brokertopicmetrics_bytesin_total{topic="orders",} 1000.0
kafka_server_brokertopicmetrics_bytesin_total{topic="pay.\\"ments",} 5e2
kafka_server_brokertopicmetrics_bytesout_total 30.0 1395066363000
kafka_server_brokertopicmetrics_replicationbytesin_total 99.0
kafka_server_brokertopicmetrics_bytesin_oneminuterate 12.0
kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent 0.97
"""
