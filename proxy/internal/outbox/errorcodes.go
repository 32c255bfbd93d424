package outbox

import (
	"errors"
	"strings"

	"rabbitonce/dedup/database"
)

// PostgreSQL's SQLSTATE codes.
const (
	postgresLockNotAvailable = "55P03"
	postgresConstraintClass  = "23" // the prefix of all integrity constraint violations
)

// MariaDB's and MySQL's error numbers.
const (
	mySQLDatabaseAccessDenied    = "1044"
	mySQLSyntaxError             = "1064"
	mySQLLockWaitTimeout         = "1205"
	mySQLRowIsReferenced         = "1217"
	mySQLRowIsReferencedDetailed = "1451"
	mySQLStatementLogImpossible  = "1665" // InnoDB cannot log statements at READ COMMITTED
)

// isLockTimeout reports whether a statement gave up waiting for a lock.
func isLockTimeout(err error) bool {
	dbErr, ok := errors.AsType[*database.Error](err)
	if !ok {
		return false
	}

	return dbErr.Code == postgresLockNotAvailable || dbErr.Code == mySQLLockWaitTimeout
}

// isConstraintViolation reports whether a constraint, such as a foreign key, refused a statement.
func isConstraintViolation(err error) bool {
	dbErr, ok := errors.AsType[*database.Error](err)
	if !ok || dbErr.Kind != database.Invalid {
		return false
	}

	return strings.HasPrefix(dbErr.Code, postgresConstraintClass) ||
		dbErr.Code == mySQLRowIsReferenced ||
		dbErr.Code == mySQLRowIsReferencedDetailed
}
