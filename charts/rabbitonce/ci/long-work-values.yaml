# One of two queues has jobs of up to 90 minutes.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
rabbitonce:
  queues: [orders, video.convert]
  forwardUrl: http://127.0.0.1:8080/{queue}
  forwardStatusDone: 204
  env:
    QUEUE_VIDEO_CONVERT_FORWARD_WORK_MAX: 1h30m
    QUEUE_VIDEO_CONVERT_FORWARD_WORK_CONCURRENCY: 2
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
keda:
  enabled: true
  messagesPerReplica: 10
  managementUrl: {name: orders-messaging}
