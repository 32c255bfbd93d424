// Command schemas writes strict JSON schemas of Kubernetes objects for kubeconform.
//
// It writes one file per kind. The schemas reject any field that the API server would drop or refuse.
//
//	schemas FOLDER swagger.json [CUSTOM-RESOURCE-DEFINITION.yaml]...
package main
