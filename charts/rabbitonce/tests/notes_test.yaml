suite: the notes of an upgrade
templates: [NOTES.txt]
values: [../ci/minimal-values.yaml]
release: {upgrade: true}
tests:
  - it: name an image that has stayed behind
    set: {rabbitonce.image.tag: 0.4.0}
    asserts: [{matchRegexRaw: {pattern: "(?s)image is 0.4.0.*--reset-then-reuse-values"}}]
  - it: say nothing of the chart's own image
    asserts: [{notMatchRegexRaw: {pattern: reuse-values}}]
