# build.py adds the navigation. .ci/module sets site_url.
site_name: rabbitonce
site_description: A sidecar that POSTs RabbitMQ messages to an HTTP service, once per message ID
site_url: null
docs_dir: pages
site_dir: public
use_directory_urls: false
extra_css: [site.css]

# The site loads nothing from other hosts. Web fonts, repo_url, diagrams and the offline plugin each would.
theme:
  font: false
  favicon: favicon.svg
  icon: {logo: lucide/rabbit}
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.path]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, toggle: {icon: lucide/sun, name: Switch to dark mode}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, toggle: {icon: lucide/moon, name: Switch to light mode}}

markdown_extensions:
  - attr_list
  - toc: {permalink: true}
  - pymdownx.superfences
  - pymdownx.highlight:
      extend_pygments_lang:
        - {name: php, lang: php, options: {startinline: true}} # excerpts have no <?php
