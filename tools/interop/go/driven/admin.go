package driven

import (
	"fmt"
	"strings"
)

// An Admin is the admin client of a library.
type Admin interface {
	CreateTopic(topic string, partitions int32) error
	Topics() ([]string, error)
	EndOffset(topic string, partition int32) (int64, error)
	// GroupOffset returns the committed offset, or -1.
	GroupOffset(topic string, partition int32, group string) (int64, error)
	Close() error
}

// A GroupAdmin is an Admin of a library that has share groups.
type GroupAdmin interface {
	ConfigureGroup(group, name, value string) error
}

func (s *session) administer(command string, args []string) (err error) {
	switch command {
	case "admin":
		s.admin, err = s.library.Admin(args[0])
		return err
	case "create-topic":
		return s.admin.CreateTopic(args[0], int32(number(args[1])))
	case "topics":
		topics, err := s.admin.Topics()
		return printResult(strings.Join(topics, " "), err)
	case "end-offset":
		return printResult(s.admin.EndOffset(args[0], int32(number(args[1]))))
	case "group-offset":
		return printResult(s.admin.GroupOffset(args[0], int32(number(args[1])), args[2]))
	case "configure-group":
		return s.admin.(GroupAdmin).ConfigureGroup(args[0], args[1], args[2])
	case "close-admin":
		return s.admin.Close()
	}
	panic("unknown command: " + command)
}

func printResult(result any, err error) error {
	if err == nil {
		fmt.Println("result", result)
	}
	return err
}
