apiVersion: v2
name: orders
description: A team's own chart, with rabbitonce beside its service
version: 1.4.2
dependencies:
  - name: rabbitonce-library
    alias: rabbitonce # the templates look for its values under this name
    version: 0.14.0
    repository: oci://registry.example.com/charts
