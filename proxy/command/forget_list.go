package command

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/idlist"
)

// maxPipedList limits a list that has to be kept in memory, because it cannot be read twice.
const maxPipedList = 16 << 20

// readIDList checks the list that --ids names. input must stay open while the list is used.
func readIDList(input io.Reader, column string) (*idlist.List, error) {
	content, err := rereadable(input)
	if err != nil {
		return nil, output.Usagef("--ids: %v", err)
	}

	list, err := idlist.Open(content, column)
	if err != nil {
		return nil, output.Usagef("--ids: %v", err)
	}
	return list, nil
}

func rereadable(input io.Reader) (*io.SectionReader, error) {
	if file, isFile := input.(*os.File); isFile {
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		if info.Mode().IsRegular() {
			return io.NewSectionReader(file, 0, info.Size()), nil
		}
	}

	content, err := io.ReadAll(io.LimitReader(input, maxPipedList+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxPipedList {
		return nil, fmt.Errorf("standard input and pipes are limited to %d MiB: name a file, or split the input", maxPipedList>>20)
	}
	return io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), nil
}
