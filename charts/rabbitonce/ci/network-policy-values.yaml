# Only the service's port is open, metrics to Prometheus, and the pods reach what they need.
service:
  image: {repository: registry.example.com/orders, tag: "1.4.2"}
  ports: [{name: http, containerPort: 8080}]
rabbitonce:
  queues: [orders]
  forwardUrl: http://127.0.0.1:8080/orders
  forwardStatusDone: 204
  secrets:
    RABBITMQ_URL: {name: orders-messaging}
    REDIS_URL: {name: orders-messaging}
networkPolicy:
  enabled: true
  monitoring:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  egress:
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {matchLabels: {k8s-app: kube-dns}}}]
      ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: messaging}}}]
      ports: [{port: 5671, protocol: TCP}, {port: 6379, protocol: TCP}]
