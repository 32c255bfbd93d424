apiVersion: v2
name: rabbitonce
description: Your HTTP service with rabbitonce beside it, fed from RabbitMQ once per message ID
type: application
version: 0.14.0
appVersion: 0.14.0
# The -0 admits the pre-release names that hosted clusters report.
kubeVersion: ">=1.25.0-0"
dependencies:
  # In a clone, charts/ has a link to it.
  - name: rabbitonce-library
    alias: rabbitonce
    version: 0.14.0
    repository: file://../rabbitonce-library
