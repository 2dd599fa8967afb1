import { ConnectionError, ErrorCode } from './frames.ts'

/*
 * Decodes the Huffman code with which a peer may compress the strings in an HTTP/2 header block. `HeaderDecoder` calls
 * `decodeHuffman`. Synod sends its own strings uncompressed, so there is no encoder.
 */

/**
 * The code lengths in bits for the symbols 0 to 255 and for EOS, "end of string" (RFC 7541, Appendix B). The lengths
 * determine the code, because it is canonical: codes are consecutive when ordered by length and then by symbol.
 */
// oxfmt-ignore
const codeLengths: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
  6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
  15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
  20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
  22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
  20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
  30,
]

const endOfString = 256
const longestCode = 30

/**
 * Huffman codes form a binary tree: each bit selects a child, a leaf is a symbol, and decoding then restarts at the
 * root. Walking the tree bit by bit is slow, so the result of every walk of four bits is computed in advance.
 *
 * Such a result is a "step", and `steps[state * 16 + bits]` is the step for four `bits` from the inner node `state`.
 * A step is packed into one integer:
 *
 *   bits 16 to 31   the state in which the walk ends
 *   bits 8 to 10    the three flags below
 *   bits 0 to 7     the symbol that the walk has completed, if `emitsSymbol` is set
 *
 * The table is built on first use, because a short command may never need it.
 */
let builtSteps: Uint32Array | undefined

/** The step completes a symbol. */
const emitsSymbol = 0x100
/** The step completes EOS, which must not appear in a string. */
const invalid = 0x200
/** The string may end here: fewer than eight bits followed the last symbol, all of them ones (RFC 7541 §5.2). */
const mayEndHere = 0x400
const stateShift = 16

/** Decodes `bytes[from, to)` as Latin-1, with one character per byte. Throws COMPRESSION_ERROR for invalid input. */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number): string {
  builtSteps ??= buildSteps()
  const steps = builtSteps

  let text = ''
  // Start at the root, which is state 0. The flag is set because an empty string is valid.
  let step = mayEndHere
  for (let at = from; at < to; at++) {
    const byte = bytes[at] ?? 0

    // One step for the byte's high four bits, and one for its low four bits.
    step = steps[(step >>> stateShift) * 16 + (byte >>> 4)] ?? invalid
    if ((step & emitsSymbol) !== 0) text += String.fromCharCode(step & 0xff)
    if ((step & invalid) !== 0) break

    step = steps[(step >>> stateShift) * 16 + (byte & 0xf)] ?? invalid
    if ((step & emitsSymbol) !== 0) text += String.fromCharCode(step & 0xff)
    if ((step & invalid) !== 0) break
  }

  // If the loop has stopped at an `invalid` step, this throws too, because such a step never has `mayEndHere`.
  if ((step & mayEndHere) === 0) {
    throw new ConnectionError(ErrorCode.compressionError, 'a Huffman-coded string is invalid')
  }
  return text
}

/**
 * Builds the code's tree. Inner nodes are numbered, and the root is node 0. `children[node * 2 + bit]` is the child
 * that `bit` selects: a positive number is an inner node, a negative one is the leaf `~symbol`, and 0 is not assigned
 * yet.
 */
function buildTree(): number[] {
  const children: number[] = [0, 0]

  // Assign consecutive codes, the shortest first. For each longer length, the next code gets a zero bit appended.
  let code = 0
  for (let length = 1; length <= longestCode; length++) {
    code *= 2
    for (let symbol = 0; symbol <= endOfString; symbol++) {
      if (codeLengths[symbol] !== length) continue

      // Follow all bits of the code but the last from the root, and create the inner nodes that are missing.
      let node = 0
      for (let bit = length - 1; bit > 0; bit--) {
        const branch = node * 2 + ((code >>> bit) & 1)
        if (children[branch] === 0) {
          children[branch] = children.length / 2
          children.push(0, 0)
        }
        node = children[branch] ?? 0
      }
      children[node * 2 + (code & 1)] = ~symbol
      code++
    }
  }
  return children
}

function buildSteps(): Uint32Array {
  const children = buildTree()
  const nodes = children.length / 2

  // A string is padded to whole bytes with up to seven one bits. These are the nodes to which such padding leads.
  const paddingNodes = new Set<number>()
  for (let node = 0, depth = 0; depth < 8; depth++) {
    paddingNodes.add(node)
    node = children[node * 2 + 1] ?? 0
  }

  const table = new Uint32Array(nodes * 16)
  for (let node = 0; node < nodes; node++) {
    for (let bits = 0; bits < 16; bits++) table[node * 16 + bits] = stepFrom(children, paddingNodes, node, bits)
  }
  return table
}

/** The step for four `bits` from the node `from`. The shortest code has five bits, so it emits at most one symbol. */
function stepFrom(children: readonly number[], paddingNodes: ReadonlySet<number>, from: number, bits: number): number {
  let node = from
  let step = 0
  for (let bit = 3; bit >= 0; bit--) {
    const next = children[node * 2 + ((bits >>> bit) & 1)] ?? 0
    if (~next === endOfString) return invalid

    const isSymbol = next < 0
    if (isSymbol) step = emitsSymbol | ~next
    node = isSymbol ? 0 : next
  }
  return (node << stateShift) | step | (paddingNodes.has(node) ? mayEndHere : 0)
}
