package relay

import (
	"bytes"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

const (
	// maxSQL is how many bytes at the start of a statement are inspected.
	maxSQL = 16 << 10

	sqlComment = `--[^\n]*\n|/\*(?:[^*]|\*+[^*/])*\*+/`
	sqlSpace   = `(?:\s|` + sqlComment + `)*`
	sqlName    = `[\w."\x60]{1,128}`
)

var (
	// writeStatement matches SQL that changes rows. Its first group has the statements before the write, which only set up a
	// transaction. One of the other groups has the command.
	writeStatement = lazy.Regexp(`(?is)^((?:` + sqlSpace + `(?:BEGIN|START|SAVEPOINT|SET)\b(?:[^;'"$]|'[^'\\]*')*;)*)` + sqlSpace +
		`(?:(INSERT|UPDATE|DELETE|MERGE|REPLACE|UPSERT|CALL)|(COPY)\b.*?\bSTDIN|WITH\b.*?[()]` + sqlSpace + `(INSERT|UPDATE|DELETE|MERGE))\b`)
	// writtenTable matches what follows the command of a write.
	writtenTable = lazy.Regexp(`(?i)^` + sqlSpace + `(?:(?:INTO|FROM|ONLY|IGNORE)\s+)*(` + sqlName + `)`)
	// sqlText matches comments and literals, including one that maxSQL has truncated.
	sqlText = lazy.Regexp(`(?s)` + sqlComment + `|--[^\n]*$|'(?:[^'\\]|\\.)*'?|\$\$.*?(?:\$\$|$)`)
	// sqlCall matches a name before a parenthesis. Its first group is not empty for a type or an alias, and its third for
	// the name of a WITH query.
	sqlCall     = lazy.Regexp(`(?i)(\bAS\s+|::\s*|\)\s*)?(` + sqlName + `)\s*\((?:[\w\s,"]*\)\s*(AS)\s*\()?`)
	sqlCommand  = lazy.Regexp(`^[\s(]*([A-Za-z]{2,20})\b`)
	sqlCatalogs = lazy.Regexp(`(?i)\b(?:FROM|JOIN)\s+"?(?:pg_|information_schema)`)
)

// sqlQueries are the commands that change no rows, unless they call a function that does.
var sqlQueries = strings.Fields("SELECT WITH VALUES TABLE")

// sqlControls are the commands that control a session, a transaction or the schema.
var sqlControls = strings.Fields(`
	BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE SET RESET SHOW USE DISCARD PREPARE DEALLOCATE DECLARE FETCH MOVE CLOSE
	LISTEN UNLISTEN LOCK UNLOCK EXPLAIN DESCRIBE CREATE ALTER DROP COMMENT ANALYZE XA`)

// sqlBuiltins are the keywords that precede a parenthesis, and the usual functions that change no rows.
var sqlBuiltins = strings.Fields(`
	SELECT FROM JOIN LATERAL ON USING WHERE AND OR NOT IN ANY ALL SOME EXISTS AS MATERIALIZED VALUES ROW ARRAY CASE WHEN THEN ELSE
	BY HAVING OVER FILTER GROUP DISTINCT UNION EXCEPT INTERSECT LIMIT OFFSET BETWEEN LIKE INDEX INTERVAL VARYING
	CAST CONVERT COALESCE NULLIF IF IFNULL GREATEST LEAST COUNT SUM MIN MAX AVG ABS ROUND FLOOR CEIL MOD ROW_NUMBER RANK
	BOOL_AND BOOL_OR ARRAY_AGG STRING_AGG JSON_AGG JSONB_AGG JSON_BUILD_OBJECT JSONB_BUILD_OBJECT ROW_TO_JSON TO_JSON TO_JSONB JSON_EXTRACT
	LOWER UPPER LENGTH CONCAT SUBSTRING TRIM MD5 HASHTEXT HASHTEXTEXTENDED UNNEST GENERATE_SERIES RANDOM GEN_RANDOM_UUID UUID
	NOW CURRENT_TIMESTAMP CLOCK_TIMESTAMP EXTRACT DATE DATE_TRUNC TO_CHAR TO_TIMESTAMP MAKE_INTERVAL CONVERT_TZ TIMEDIFF
	NEXTVAL CURRVAL LASTVAL LAST_INSERT_ID ROW_COUNT GET_LOCK RELEASE_LOCK TXID_CURRENT
	VERSION DATABASE CURRENT_DATABASE CURRENT_SCHEMA CURRENT_SCHEMAS CURRENT_SETTING SET_CONFIG TO_REGTYPE TO_REGCLASS`)

// parseSQL returns what sql may change. For a write, it also returns the statements that precede it.
func parseSQL(sql []byte) (s statement, before string) {
	sql = sql[:min(len(sql), maxSQL)]
	m := writeStatement().FindSubmatchIndex(sql)
	if m == nil {
		return statement{name: unrecognizedIn(sql)}, ""
	}
	start, end := max(m[4], m[6], m[8]), max(m[5], m[7], m[9])
	s = statement{name: strings.ToUpper(string(sql[start:end])), writes: true}
	if table := writtenTable().FindSubmatch(sql[end:]); table != nil {
		s.name += " " + unquote(table[1])
	}
	return s, string(sql[:m[3]])
}

// unrecognizedIn returns the first command or function in sql that may change rows, or "" if there is none.
func unrecognizedIn(sql []byte) string {
	for one := range bytes.SplitSeq(sqlText().ReplaceAll(sql, []byte(" ")), []byte(";")) {
		m := sqlCommand().FindSubmatch(one)
		if m == nil {
			continue
		}
		switch command := strings.ToUpper(string(m[1])); {
		case slices.Contains(sqlControls, command):
		case !slices.Contains(sqlQueries, command):
			return command
		case !sqlCatalogs().Match(one): // drivers look up types there
			if name := ownFunctionIn(one); name != "" {
				return name + "()"
			}
		}
	}
	return ""
}

// ownFunctionIn returns the first function in a query that is not known to leave all rows unchanged, or "".
func ownFunctionIn(query []byte) string {
	for _, m := range sqlCall().FindAllSubmatch(query, -1) {
		name := unquote(m[2])
		upper := strings.ToUpper(name)
		isCall := len(m[1])+len(m[3]) == 0
		if isCall && !slices.Contains(sqlBuiltins, upper) && !strings.HasPrefix(upper, "PG_") {
			return name
		}
	}
	return ""
}

func unquote(name []byte) string { return strings.NewReplacer(`"`, "", "`", "").Replace(string(name)) }
