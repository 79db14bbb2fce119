package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/address"
)

// SlotPlaceholder stands for a small number that no two concurrent runs share, so that each can have its own database.
const SlotPlaceholder = "{slot}"

// fillSlot replaces SlotPlaceholder in text. It keeps ${slot}, which is a variable of the shell.
func fillSlot(text string, slot int) string {
	return strings.NewReplacer("$"+SlotPlaceholder, "$"+SlotPlaceholder, SlotPlaceholder, strconv.Itoa(slot)).Replace(text)
}

func hasSlot(text string) bool { return fillSlot(text, 1) != text }

// HasSlots reports whether a variable of --uses contains SlotPlaceholder, or both an argument and --before do. It requires Resolve.
func (s *Settings) HasSlots() bool {
	return s.hasSlotArgument() || slices.ContainsFunc(s.Services, func(u Use) bool { return hasSlot(u.value) })
}

// hasSlotArgument reports whether the program gets its slot in an argument. Unless --before has one too, the text is the program's own.
func (s *Settings) hasSlotArgument() bool {
	return hasSlot(s.Before) && slices.ContainsFunc(s.Program, hasSlot)
}

// InSlot returns text with slot in place of SlotPlaceholder. Without HasSlots, it returns text unchanged.
func (s *Settings) InSlot(text string, slot int) string {
	if !s.HasSlots() {
		return text
	}
	return fillSlot(text, slot)
}

// SlotVariables returns NAME=VALUE for each variable of --uses that contains SlotPlaceholder, with slot in its place.
func (s *Settings) SlotVariables(slot int) (all []string) {
	for _, u := range s.Services {
		if hasSlot(u.value) {
			all = append(all, u.Name+"="+fillSlot(u.value, slot))
		}
	}
	return all
}

// parseAddress parses the value of a variable of --uses, whose server and password must be the same in all slots.
func parseAddress(value string) (*address.Value, error) {
	first, err := address.Parse(fillSlot(value, 1))
	if err != nil || !hasSlot(value) {
		return first, err
	}
	parsed, err := address.Parse(value)
	if err != nil || parsed.Server() != first.Server() || !slices.Equal(parsed.Passwords, first.Passwords) {
		return nil, errors.New("{slot} cannot be in the host, the port or the password: put it in the name of the database")
	}
	return parsed, nil
}

// checkSlots returns an error if the commands name a slot that the program does not get, or if nothing resets the slots.
func (s *Settings) checkSlots() error {
	switch {
	case s.HasSlots() && s.Before == "":
		return errors.New("{slot} needs --before, with a command that creates or empties the database of the slot")
	case !s.HasSlots() && (hasSlot(s.Before) || slices.ContainsFunc(s.Effects, hasSlot)):
		return errors.New("{slot} in --before or --effects must also be in a variable of --uses, " +
			"such as DATABASE_URL='postgres://localhost/shop_{slot}', " +
			"or in both --before and an argument, such as env DB_NAME=shop_{slot} ./app")
	}
	return nil
}

// SharedBySlots returns why the settings do not separate runs in different slots, or "" if they do. It requires HasSlots.
func (s *Settings) SharedBySlots() string {
	for _, u := range s.Services {
		if !hasSlot(u.value) && !s.hasSlotArgument() {
			return u.Name + " has no {slot}"
		}
		if !hasSlot(s.Before) && !strings.Contains(s.Before, u.Name) {
			return fmt.Sprintf("--before has neither {slot} nor %s", u.Name)
		}
	}
	for _, effect := range s.Effects {
		file, isFile := strings.CutPrefix(effect, "file:")
		if isOwn := hasSlot(file) || s.OwnFolder && filepath.IsLocal(file); isFile && !isOwn {
			return fmt.Sprintf("--effects %s has no {slot}", effect)
		}
	}
	return ""
}
