# An existing Deployment, and what rabbitonce adds. The Secret rabbitonce holds RABBITMQ_URL and REDIS_URL.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [deployment.yaml]
components:
  - ../sidecar # or https://.../charts/kustomize/sidecar?ref=v0.14.0
  - ../drain
configMapGenerator:
  - name: rabbitonce
    literals:
      - QUEUES=orders
      - FORWARD_URL=http://127.0.0.1:8080/orders
      - FORWARD_STATUS_DONE=204 # the handler must answer 204 after its commit
images:
  - {name: rabbitonce, newName: registry.example.com/rabbitonce, newTag: 0.14.0}
