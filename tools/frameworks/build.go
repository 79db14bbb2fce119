package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/internal/server"
)

// build builds the framework's programs in a copy of their directory in the user's cache, and returns the copy's path. It
// does nothing if the copy was built from the same files.
func (j *judge) build(ctx context.Context, f *framework) (dir string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(cache, "oncelog", "frameworks", f.Folder)
	sum, err := checksum(f.dir)
	if err != nil {
		return "", err
	}
	stamp := filepath.Join(dir, "built")
	if built, err := os.ReadFile(stamp); err == nil && bytes.Equal(built, sum) {
		return dir, nil
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.RemoveAll(stamp)); err != nil {
		return "", err
	}
	if out, err := exec.Command("cp", "-R", f.dir+"/.", dir).CombinedOutput(); err != nil {
		return "", fmt.Errorf("copy the directory: %w: %s", err, out)
	}
	fmt.Printf("%s: building it\n", f.Folder)
	cmd := exec.CommandContext(ctx, "sh", "-c", f.Build)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", f.Build, err, out)
	}
	for _, program := range programs {
		if isJava(f.line(program)) {
			if err := j.archiveClasses(ctx, dir, f.line(program), archiveOf(program)); err != nil {
				return "", fmt.Errorf("archive the classes of the %s program: %w", program, err)
			}
		}
	}
	return dir, os.WriteFile(stamp, sum, 0o644)
}

// checksum returns a hash of the files below dir, except for the verdicts.
func checksum(dir string) ([]byte, error) {
	sum, files := sha256.New(), os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || name == "verdicts.json" {
			return err
		}
		text, err := fs.ReadFile(files, name)
		fmt.Fprintf(sum, "%q %q\n", name, text)
		return err
	})
	return sum.Sum(nil), err
}

func isJava(line string) bool { return strings.HasPrefix(line, "java ") }

func archiveOf(program string) string { return program + ".jsa" }

// withJavaOption returns the shell command line with an option for its JVM, or unchanged if it starts none.
func withJavaOption(line, option string) string {
	if !isJava(line) {
		return line
	}
	return "java " + option + strings.TrimPrefix(line, "java")
}

// archiveClasses lets the Java program that line starts process one order, and stops it. Its JVM then writes the classes
// that it has loaded to the file archive in dir.
func (j *judge) archiveClasses(ctx context.Context, dir, line, archive string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	if err := os.RemoveAll(filepath.Join(dir, archive)); err != nil {
		return err
	}
	dev := server.Dev(ctx, j.oncelog, "--headless", "--isolated", "--topic", "orders", "--topic", output)
	dev.Stderr = os.Stderr
	broker, err := server.Start(dev)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, broker.Stop()) }()
	brokers := broker.Bootstrap
	produce := exec.CommandContext(ctx, j.oncelog, "produce", "orders", "-b", brokers, "--input", "json")
	produce.Stdin = strings.NewReader(`{"key":"order-1","value":{"id":"order-1","number":1,"amount":100}}`)
	if out, err := produce.CombinedOutput(); err != nil {
		return fmt.Errorf("produce an order: %w: %s", err, out)
	}
	var printed bytes.Buffer
	program := exec.CommandContext(ctx, "sh", "-c", "exec "+withJavaOption(line, "-XX:ArchiveClassesAtExit="+archive))
	program.Dir, program.Stdout, program.Stderr = dir, &printed, &printed
	program.Env = append(os.Environ(), "KAFKA_BOOTSTRAP_SERVERS="+brokers, "SPRING_KAFKA_BOOTSTRAP_SERVERS="+brokers)
	if err := program.Start(); err != nil {
		return err
	}
	if out, failed := exec.CommandContext(ctx, j.oncelog, "consume", output, "-b", brokers, "-n", "1").CombinedOutput(); failed != nil {
		err = fmt.Errorf("wait for the receipt: %w: %s", failed, out)
	}
	err = errors.Join(err, program.Process.Signal(syscall.SIGTERM))
	_ = program.Wait() // it ends by the signal, and the archive shows whether it ended well
	if _, missing := os.Stat(filepath.Join(dir, archive)); err != nil || missing != nil {
		return fmt.Errorf("%w\n%s", errors.Join(err, missing), &printed)
	}
	return nil
}
