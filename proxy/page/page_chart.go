package page

import (
	"strconv"
	"strings"
)

// chartHeight is that of a row of bars, in the units of its drawing: a bar is one unit wide.
const chartHeight = 24

// bars draws what was counted as the path of a row of bars, the last one now. What is not zero can be seen, however small.
func bars(values []float64, peak float64) string {
	var path strings.Builder
	for i, v := range values {
		if v <= 0 || peak <= 0 {
			continue
		}
		height := max(v/peak*(chartHeight-1), 2)
		top := strconv.FormatFloat(chartHeight-height, 'f', 1, 64)
		path.WriteString("M" + strconv.Itoa(i) + " " + strconv.Itoa(chartHeight) + "V" + top + "h.8V" + strconv.Itoa(chartHeight) + "z")
	}
	return path.String()
}
