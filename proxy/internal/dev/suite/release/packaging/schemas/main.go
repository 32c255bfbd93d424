package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: schemas FOLDER swagger.json [CUSTOM-RESOURCE-DEFINITION.yaml]...")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, "schemas:", err)
		os.Exit(1)
	}
}

func run(folder, swagger string, definitions []string) error {
	text, err := os.ReadFile(swagger)
	if err != nil {
		return err
	}
	var api struct {
		Definitions map[string]schema `json:"definitions"`
	}
	if err := json.Unmarshal(text, &api); err != nil {
		return fmt.Errorf("read %s: %w", swagger, err)
	}
	s := strict{definitions: api.Definitions}
	for name, definition := range api.Definitions {
		kinds, _ := definition["x-kubernetes-group-version-kind"].([]any)
		if len(kinds) != 1 { // such as DeleteOptions, which every group has
			continue
		}
		of := kinds[0].(map[string]any)
		if err := write(folder, of["group"].(string), of["version"].(string), of["kind"].(string), s.named(name, nil)); err != nil {
			return err
		}
	}
	for _, file := range definitions {
		if err := s.custom(folder, file); err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
	}
	return nil
}

// write has the file name that kubeconform looks for.
func write(folder, group, version, kind string, of any) error {
	name := strings.ToLower(kind)
	if group != "" {
		first, _, _ := strings.Cut(group, ".")
		name += "-" + first
	}
	text, err := json.Marshal(of)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, name+"-"+version+".json"), text, 0o644)
}

type schema = map[string]any

// strict makes schemas that know every field. Definitions refer to each other by name.
type strict struct{ definitions map[string]schema }

// named is a definition in full; within itself it admits anything.
func (s strict) named(name string, within []string) any {
	if slices.Contains(within, name) {
		return schema{}
	}
	if strings.HasSuffix(name, ".resource.Quantity") {
		return schema{"type": []string{"string", "number", "null"}}
	}
	return s.value(s.definitions[name], append(within[:len(within):len(within)], name))
}

func (s strict) value(of any, within []string) any {
	switch of := of.(type) {
	case []any:
		list := make([]any, len(of))
		for i, item := range of {
			list[i] = s.value(item, within)
		}
		return list
	case schema:
		return s.object(of, within)
	}
	return of
}

func (s strict) object(of schema, within []string) any {
	if reference, is := of["$ref"].(string); is {
		return s.named(strings.TrimPrefix(reference, "#/definitions/"), within)
	}
	if of["format"] == "int-or-string" || of["x-kubernetes-int-or-string"] == true {
		return schema{"type": []string{"string", "integer", "null"}}
	}
	made := schema{}
	for key, value := range of {
		made[key] = s.value(value, within)
	}
	_, closed := of["additionalProperties"]
	_, hasFields := of["properties"].(schema)
	if of["type"] == "object" && hasFields && !closed && of["x-kubernetes-preserve-unknown-fields"] != true {
		made["additionalProperties"] = false
	}
	if kind, is := of["type"].(string); is {
		made["type"] = []string{kind, "null"}
	}
	return made
}

// custom writes the schemas of a file's custom resources, each version of them.
func (s strict) custom(folder, file string) error {
	opened, err := os.Open(file)
	if err != nil {
		return err
	}
	defer opened.Close()
	for decoder := yaml.NewDecoder(opened); ; {
		var definition struct {
			Spec struct {
				Group    string
				Names    struct{ Kind string }
				Versions []struct {
					Name   string
					Schema struct {
						OpenAPIV3Schema schema `yaml:"openAPIV3Schema"`
					}
				}
			}
		}
		if err := decoder.Decode(&definition); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		for _, version := range definition.Spec.Versions {
			of := version.Schema.OpenAPIV3Schema
			if fields, is := of["properties"].(schema); is {
				fields["metadata"] = s.named("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta", nil)
			}
			if err := write(folder, definition.Spec.Group, version.Name, definition.Spec.Names.Kind, s.value(of, nil)); err != nil {
				return err
			}
		}
	}
}
