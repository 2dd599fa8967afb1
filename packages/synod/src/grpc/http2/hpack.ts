// The wire format of HPACK (RFC 7541), which compresses HTTP/2's header lists. `HeaderDecoder` reads this format, and
// `HeaderEncoder` writes it.
//
// A header block is a sequence of fields. A field is either an index into a table, or a literal name and value. The
// static table is fixed. The dynamic table holds recent fields, and sender and receiver each keep a copy. The high bits
// of a field's first byte give its form, and the low bits start an integer:
//
//   1xxxxxxx  the index of a field
//   01xxxxxx  a literal that is added to the dynamic table; x is the index of its name, or 0 if the name follows
//   001xxxxx  no field, but a new size for the dynamic table
//   000?xxxx  a literal that is not added

// Each form has a pattern, which is the high bits of its first byte, and a mask, which selects the remaining low bits.
export const indexedPattern = 0x80
export const indexedMask = 0x7f
export const addedLiteralPattern = 0x40
export const addedLiteralMask = 0x3f
export const sizeUpdatePattern = 0x20
export const sizeUpdateMask = 0x1f
export const unaddedLiteralPattern = 0x00
export const unaddedLiteralMask = 0x0f

// A string starts with a bit that says whether it is Huffman-coded. The other seven bits start its length.
export const huffmanPattern = 0x80
export const plainStringPattern = 0x00
export const stringLengthMask = 0x7f
