package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/log/vfs"
)

// placeholderForm matches ${PROVIDER:KEY} and ${PROVIDER:PATH:KEY}. Source: ConfigTransformer. anyPlaceholder also
// matches forms that Kafka treats as plain text, such as ${KEY}.
var (
	placeholderForm = lazy.Regexp(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)
	anyPlaceholder  = lazy.Regexp(`\$\{[^}]*\}`)
)

const (
	providersSetting = "config.providers"
	providerPackage  = "org.apache.kafka.common.config.provider."
)

// Providers supply the values of placeholders in settings. A nil *Providers has no providers, so ${...} is plain text.
type Providers struct{ byName map[string]configProvider }

// A configProvider returns the value of one placeholder.
type configProvider func(path, key string) (string, error)

// ResolveProperties returns properties with placeholders, such as ${file:/run/kafka:password}, replaced by values from
// the providers that config.providers names. It also returns these providers, which read from files and environ. Values
// are not searched for further placeholders. The providers' own settings are omitted from the result.
//
// A placeholder without a value is an error, unless there are no providers. Errors never quote a value. Source:
// AbstractConfig.resolveConfigVariables.
func ResolveProperties(properties map[string]string, files vfs.FS, environ []string) (map[string]string, *Providers, error) {
	names := auth.SplitList(properties[providersSetting])
	if len(names) == 0 {
		return properties, nil, nil
	}
	files = cmp.Or(files, vfs.OS)
	p := &Providers{byName: map[string]configProvider{}}
	var all []error
	for _, name := range names {
		own := providerSettings{properties, providersSetting + "." + name + "."}
		provider, err := own.open(files, environ)
		if err != nil {
			all = append(all, err)
		}
		p.byName[name] = provider
	}
	if len(all) > 0 {
		return nil, nil, errors.Join(all...)
	}
	resolved := maps.Clone(properties)
	maps.DeleteFunc(resolved, func(name, _ string) bool { return isProviderSetting(name) })
	return resolved, p, p.resolve(resolved)
}

func isProviderSetting(name string) bool {
	return name == providersSetting || strings.HasPrefix(name, providersSetting+".")
}

// resolve replaces the placeholders in properties, in place. A setting with a placeholder that has no value is deleted
// from the map and reported in the error. A nil p changes nothing.
//
// A result is not resolved again, because it may be a password that looks like a placeholder. Kafka
// keeps a placeholder without a value as text, which would be a password that everybody can read.
func (p *Providers) resolve(properties map[string]string) error {
	if p == nil {
		return nil
	}
	var all []error
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		base, _ := auth.SplitName(name)
		value := anyPlaceholder().ReplaceAllStringFunc(properties[name], func(placeholder string) string {
			value, err := p.value(placeholder)
			if err == nil && base == "sasl.jaas.config" && strings.ContainsAny(value, "\r\n") {
				err = errors.New("its value has a line break, which this setting cannot contain; write the file without one")
			}
			if err != nil {
				all = append(all, fmt.Errorf("%s: placeholder %s: %w", name, placeholder, err))
				delete(properties, name)
			}
			return value
		})
		if _, ok := properties[name]; ok {
			properties[name] = value
		}
	}
	return errors.Join(all...)
}

func (p *Providers) value(placeholder string) (string, error) {
	parts := placeholderForm().FindStringSubmatch(placeholder)
	if parts == nil {
		return "", errors.New("it names no provider; write it as ${PROVIDER:KEY} or ${PROVIDER:PATH:KEY}")
	}
	provider := p.byName[parts[1]]
	if provider == nil {
		return "", fmt.Errorf("%s names no provider %s", providersSetting, parts[1])
	}
	return provider(parts[2], parts[3])
}

// providerSettings gives access to the settings of one config provider.
type providerSettings struct {
	values map[string]string
	prefix string // config.providers.NAME.
}

func (s providerSettings) open(files vfs.FS, environ []string) (configProvider, error) {
	const class = "class"
	switch name := strings.TrimSpace(s.values[s.prefix+class]); name {
	case providerPackage + "FileConfigProvider":
		allowed, err := s.allowedPaths()
		return func(path, key string) (string, error) { return fileValue(files, allowed, path, key) }, err
	case providerPackage + "DirectoryConfigProvider":
		allowed, err := s.allowedPaths()
		return func(path, key string) (string, error) { return directoryValue(files, allowed, path, key) }, err
	case providerPackage + "EnvVarConfigProvider":
		return s.variables(environ)
	case "":
		return nil, fmt.Errorf("set %s%s, such as %sFileConfigProvider", s.prefix, class, providerPackage)
	default:
		return nil, fmt.Errorf("%s%s: %s is not supported; store the values in files, and use %sDirectoryConfigProvider or FileConfigProvider",
			s.prefix, class, name, providerPackage)
	}
}

// A pathFilter lists the files and directories that a provider may read.
type pathFilter []string // nil allows all

func (s providerSettings) allowedPaths() (pathFilter, error) {
	const param = "param.allowed.paths"
	var allowed pathFilter
	value := s.values[s.prefix+param]
	if value != "" {
		allowed = pathFilter{} // a list without paths allows none
	}
	for _, path := range auth.SplitList(value) {
		if !filepath.IsAbs(path) {
			return nil, fmt.Errorf("%s%s: %s is not an absolute path", s.prefix, param, path)
		}
		allowed = append(allowed, filepath.Clean(path))
	}
	return allowed, nil
}

// check returns the path to read, or an error if path is empty or outside the allowed paths. Source: AllowedPaths.
func (f pathFilter) check(path string) (string, error) {
	if path == "" {
		return "", errors.New("it names no path; write it as ${PROVIDER:PATH:KEY}")
	}
	if f == nil {
		return path, nil
	}
	path = filepath.Clean(path) // read the same path that is checked, even if .. follows a symlink
	within := func(allowed string) bool {
		rest, err := filepath.Rel(allowed, path)
		return err == nil && filepath.IsLocal(rest)
	}
	if !slices.ContainsFunc(f, within) {
		return "", fmt.Errorf("allowed.paths does not allow %s", path)
	}
	return path, nil
}

// fileValue returns the value of key in the properties file at path, which allowed must permit. Source: FileConfigProvider.
func fileValue(files vfs.FS, allowed pathFilter, path, key string) (string, error) {
	path, err := allowed.check(path)
	if err != nil {
		return "", err
	}
	content, err := ReadFile(files, path)
	if err != nil {
		return "", err
	}
	found, err := ReadProperties(bytes.NewReader(content))
	if wrong, ok := errors.AsType[*textfile.LineError](err); ok {
		cause := wrong.Err
		for inner := errors.Unwrap(cause); inner != nil; inner = errors.Unwrap(cause) {
			cause = inner // the outer errors quote the line, which may contain a secret
		}
		return "", fmt.Errorf("line %d of %s: %w", wrong.Line, path, cause)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	value, ok := found[key]
	if !ok {
		return "", fmt.Errorf("%s has no %s", path, key)
	}
	return value, nil
}

// directoryValue returns the contents of the file named key in the directory path, which allowed must permit. Source:
// DirectoryConfigProvider.
func directoryValue(files vfs.FS, allowed pathFilter, path, key string) (string, error) {
	path, err := allowed.check(path)
	if err != nil {
		return "", err
	}
	if key != filepath.Base(key) || !filepath.IsLocal(key) || key == "." {
		return "", fmt.Errorf("%q is not the name of a file", key)
	}
	content, err := ReadFile(files, filepath.Join(path, key))
	return string(content), err
}

// variables returns a provider that looks up variables in environ, limited to those that match the provider's
// allowlist.pattern. Source: EnvVarConfigProvider.
func (s providerSettings) variables(environ []string) (configProvider, error) {
	const param = "param.allowlist.pattern"
	pattern, ok := s.values[s.prefix+param]
	if !ok {
		pattern = ".*"
	}
	allowed, err := regexp.Compile(`^(?:` + pattern + `)$`)
	if err != nil {
		return nil, fmt.Errorf("%s%s: %w", s.prefix, param, err)
	}
	return func(path, key string) (string, error) {
		if path != "" {
			return "", errors.New("environment variables have no path; write it as ${PROVIDER:VARIABLE}")
		}
		if !allowed.MatchString(key) {
			return "", fmt.Errorf("allowlist.pattern does not allow %s", key)
		}
		for _, variable := range environ {
			if value, ok := strings.CutPrefix(variable, key+"="); ok {
				return value, nil
			}
		}
		return "", fmt.Errorf("the environment variable %s is not set", key)
	}, nil
}

// HasDynamicPlaceholder reports whether a dynamic setting was set with a placeholder.
func (s *Broker) HasDynamicPlaceholder() bool {
	values := slices.AppendSeq(slices.Collect(maps.Values(s.dynamicDefault)), maps.Values(s.dynamicNode))
	return slices.ContainsFunc(values, placeholderForm().MatchString)
}
