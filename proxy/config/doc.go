// Package config reads and validates every setting from the environment.
//
// This package is a part of the program, and not meant for import.
//
// settings.go declares the settings and explains how to add one.
package config
