// Package definitions keeps the Go types of other projects' resources among this module's
// requirements. foreign_definitions.py has controller-gen make their definitions.
package definitions

import (
	_ "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	_ "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
)
