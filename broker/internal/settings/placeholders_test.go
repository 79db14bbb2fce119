package settings

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// secretFiles creates test secrets and returns the paths of a properties file that holds some and of a directory with
// one file for each secret.
func secretFiles(t *testing.T) (file, folder string) {
	t.Helper()
	dir := t.TempDir()
	file, folder = filepath.Join(dir, "secrets.properties"), filepath.Join(dir, "secrets")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		file:                              "\ufeffpassword=s3cret\r\nnested=${file:x:y}\r\npartitions=4\r\n",
		filepath.Join(folder, "password"): "fr0m-file",
		filepath.Join(folder, "lines"):    "s3cret\n",
		filepath.Join(dir, "password"):    "0utside",
		filepath.Join(dir, "broken"):      `s3cret\u12`,
		filepath.Join(dir, "latin1"):      "a=s3cret\xe4",
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return file, folder
}

func providersOf(settings map[string]string) map[string]string {
	all := map[string]string{
		"config.providers":            "file, dir,env",
		"config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
		"config.providers.dir.class":  "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
		"config.providers.env.class":  "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
	}
	maps.Copy(all, settings)
	return all
}

var secretVariables = []string{"PW=fr0m-variable", "PWX=s3cret"}

func TestPlaceholdersHaveTheValuesOfTheirProviders(t *testing.T) {
	file, folder := secretFiles(t)
	for text, want := range map[string]string{
		"${file:" + file + ":password}":  "s3cret",
		"${dir:" + folder + ":password}": "fr0m-file",
		"${env:PW}":                      "fr0m-variable",
		`user_a="${env:PW}" user_b="${file:` + file + `:password}";`: `user_a="fr0m-variable" user_b="s3cret";`,
		"${file:" + file + ":nested}":                                "${file:x:y}", // values are not expanded again
		"$5 {env:PW} ${PW":                                           "$5 {env:PW} ${PW",
	} {
		got, _, err := ResolveProperties(providersOf(map[string]string{"ssl.key.password": text}), nil, secretVariables)
		if err != nil || len(got) != 1 || got["ssl.key.password"] != want {
			t.Errorf("%s: %v, %v; want %s", text, got, err, want)
		}
	}
	const text = "${env:PW}"
	got, providers, err := ResolveProperties(map[string]string{"a": text}, nil, secretVariables)
	if err != nil || providers != nil || got["a"] != text {
		t.Errorf("without config.providers: %v, %v; want the text as it is", got, err)
	}
}

// ResolveProperties rejects a placeholder that has no value or is not allowed, and invalid provider settings, with an
// error that names the cause and quotes no secret.
func TestPlaceholdersWithoutAValueAreRefused(t *testing.T) {
	file, folder := secretFiles(t)
	for _, c := range []struct {
		text, want string
		settings   map[string]string
	}{
		{text: "${vault:a:b}", want: "ssl.key.password: placeholder ${vault:a:b}: config.providers names no provider vault"},
		{text: "${file:" + file + ":missing}", want: "has no missing"},
		{text: "${file:" + file + "x:a}", want: "no such file"},
		{text: "${file:a}", want: "it names no path"},
		{text: "${PW}", want: "placeholder ${PW}: it names no provider; write it as ${PROVIDER:KEY}"},
		{text: "${}", want: "it names no provider"},
		{text: "${file:" + filepath.Join(filepath.Dir(file), "broken") + ":a}", want: `broken: \u must be followed by four`},
		{text: "${file:" + filepath.Join(filepath.Dir(file), "latin1") + ":a}", want: "latin1: not UTF-8"},
		{text: "${dir:" + folder + ":missing}", want: "no such file"},
		{text: "${dir:" + folder + ":../password}", want: "not the name of a file"},
		{text: "${dir:" + folder + ":..}", want: "not the name of a file"},
		{text: "${env:NONE}", want: "the environment variable NONE is not set"},
		{text: "${env:a:PW}", want: "have no path"},
		{"${env:PWX}", "does not allow PWX", map[string]string{"config.providers.env.param.allowlist.pattern": "PW|HOME"}},
		{"${env:PW}", "allowlist.pattern: error parsing", map[string]string{"config.providers.env.param.allowlist.pattern": "(PW"}},
		{"${file:" + file + ":password}", "does not allow", map[string]string{"config.providers.file.param.allowed.paths": "/nowhere," + folder}},
		{"${dir:" + folder + "/..:password}", "does not allow", map[string]string{"config.providers.dir.param.allowed.paths": folder}},
		{"${file:" + file + ":password}", "does not allow", map[string]string{"config.providers.file.param.allowed.paths": ","}},
		{"${env:PW}", "does not allow PW", map[string]string{"config.providers.env.param.allowlist.pattern": ""}},
		{"${file:" + file + ":password}", "not an absolute path", map[string]string{"config.providers.file.param.allowed.paths": "secrets"}},
		{"", "config.providers.kms.class: com.example.KMS is not supported; store the values in files",
			map[string]string{"config.providers": "kms", "config.providers.kms.class": "com.example.KMS"}},
		{"", "set config.providers.kms.class", map[string]string{"config.providers": "kms"}},
		{"", "line break", map[string]string{"listener.name.a.plain.sasl.jaas.config": "${dir:" + folder + ":lines}"}},
	} {
		properties := providersOf(c.settings)
		properties["ssl.key.password"] = c.text
		_, _, err := ResolveProperties(properties, nil, secretVariables)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want %q and no secret", c.text, err, c.want)
		}
	}
}

// A placeholder's path with a symbolic link followed by ".." is read inside the directory in allowed.paths, not
// relative to the link's target.
func TestALinkBeforeDotsStaysInTheAllowedFolder(t *testing.T) {
	_, folder := secretFiles(t)
	if err := os.Symlink(t.TempDir(), filepath.Join(folder, "link")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "own"), []byte("a=inside\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	path := folder + "/link/../own"
	got, _, err := ResolveProperties(providersOf(map[string]string{
		"x": "${file:" + path + ":a}", "config.providers.file.param.allowed.paths": folder,
	}), nil, nil)
	if err != nil || got["x"] != "inside" {
		t.Errorf("%s: %v, %v", path, got, err)
	}
}

func TestAllowedPathsMayHoldTheFile(t *testing.T) {
	file, folder := secretFiles(t)
	for _, allowed := range []string{file, filepath.Dir(file), "/", "/nowhere," + folder + "/.."} {
		properties := providersOf(map[string]string{"a": "${file:" + file + ":partitions}", "config.providers.file.param.allowed.paths": allowed})
		if got, _, err := ResolveProperties(properties, nil, nil); err != nil || got["a"] != "4" {
			t.Errorf("allowed.paths=%s: %v, %v", allowed, got, err)
		}
	}
}
