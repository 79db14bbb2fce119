package pages

import (
	"bytes"
	"cmp"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"iter"
	"maps"
	"slices"
)

var smallPictures = flag.Bool("small", false, "compress the screenshots, as for docs/pictures")

// apart is the minimum distance between two colors of a palette. Without it, shades of text would crowd out rare
// colors, such as that of a green tick.
const apart = 6

// smaller returns the PNG reduced to 256 of its colors, which takes a third of the bytes. A page has few colors.
func smaller(picture []byte) ([]byte, error) {
	decoded, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		return nil, err
	}
	full := image.NewRGBA(decoded.Bounds())
	draw.Draw(full, full.Rect, decoded, full.Rect.Min, draw.Src)
	count := map[color.RGBA]int{}
	for c, length := range stretches(full) {
		count[c] += length
	}
	var chosen []color.RGBA
	few := image.NewPaletted(full.Rect, nil)
	for _, c := range slices.SortedFunc(maps.Keys(count), func(a, b color.RGBA) int { return cmp.Compare(count[b], count[a]) }) {
		if len(chosen) < 256 && !slices.ContainsFunc(chosen, func(known color.RGBA) bool { return distance(c, known) < apart }) {
			chosen = append(chosen, c)
			few.Palette = append(few.Palette, c)
		}
	}
	index := map[color.RGBA]uint8{}
	for c := range count {
		index[c] = uint8(few.Palette.Index(c))
	}
	few.Pix = few.Pix[:0]
	for c, length := range stretches(full) {
		few.Pix = append(few.Pix, bytes.Repeat([]byte{index[c]}, length)...)
	}
	var out bytes.Buffer
	err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, few)
	return out.Bytes(), err
}

// stretches iterates over the runs of equal pixels, yielding each color and its run length. Most of a page is background.
func stretches(of *image.RGBA) iter.Seq2[color.RGBA, int] {
	return func(yield func(color.RGBA, int) bool) {
		for rest := of.Pix; len(rest) > 0; {
			pixel, size := [4]byte(rest), 4
			for size < len(rest) && [4]byte(rest[size:]) == pixel {
				size += 4
			}
			if !yield(color.RGBA{R: pixel[0], G: pixel[1], B: pixel[2], A: pixel[3]}, size/4) {
				return
			}
			rest = rest[size:]
		}
	}
}

// distance returns the largest difference between two colors in any channel.
func distance(a, b color.RGBA) int {
	apart := func(v, w uint8) int { return max(int(v)-int(w), int(w)-int(v)) }
	return max(apart(a.R, b.R), apart(a.G, b.G), apart(a.B, b.B))
}
