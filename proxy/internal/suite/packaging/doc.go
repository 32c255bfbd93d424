// Package packaging holds the tests of what surrounds the program: the Dockerfile, the compose file, the Deployment
// example, and what the Helm charts and the Kustomize component repeat. It has no code of its own but schemas, a tool of
// the charts' check.
//
// Nothing is rendered here: charts/check does that (make charts), with the templates' own tests. The image itself is not
// built either (make image does): the Dockerfile's build line is run on the same files that the image's build context
// would hold. Every variable that a file here sets must be one that docs/configuration.md describes, and every default
// that a file repeats must be the one written there.
package packaging
