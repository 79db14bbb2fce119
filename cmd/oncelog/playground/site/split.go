package main

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// dataSection is the id of the section that initializes the memory of a WebAssembly program.
const dataSection = 11

var errShort = errors.New("the WebAssembly program is cut off")

// split separates a WebAssembly program into its code, without the data section, and the initial image of its memory.
// Browsers keep a program's bytes while it runs, so they would otherwise hold that data twice.
func split(program []byte) (code, memory []byte, err error) {
	const head = 8 // magic number and version
	if len(program) < head {
		return nil, nil, errShort
	}
	code = append(code, program[:head]...)
	for rest := program[head:]; len(rest) > 0; {
		size, n := binary.Uvarint(rest[1:])
		end := 1 + n + int(size)
		if n <= 0 || end > len(rest) {
			return nil, nil, errShort
		}
		if rest[0] != dataSection {
			code = append(code, rest[:end]...)
		} else if memory, err = fill(rest[1+n : end]); err != nil {
			return nil, nil, err
		}
		rest = rest[end:]
	}
	return code, memory, nil
}

// fill returns the memory image that the segments of a WebAssembly data section define.
func fill(section []byte) (memory []byte, err error) {
	number := func() int {
		value, n := binary.Uvarint(section)
		if n <= 0 {
			err = errShort
			return 0
		}
		section = section[n:]
		return int(value)
	}
	for range number() {
		const active, constant, end = 0x00, 0x41, 0x0b // a segment at a fixed offset
		if len(section) < 2 || section[0] != active || section[1] != constant {
			return nil, fmt.Errorf("a data segment begins with % x", section[:min(2, len(section))])
		}
		section = section[2:]
		offset := number()
		if len(section) == 0 || section[0] != end {
			return nil, errShort
		}
		section = section[1:]
		size := number()
		if err != nil || size > len(section) {
			return nil, errShort
		}
		if grow := offset + size - len(memory); grow > 0 {
			memory = append(memory, make([]byte, grow)...)
		}
		copy(memory[offset:], section[:size])
		section = section[size:]
	}
	return memory, err
}
