import { mutate, type Draw } from './draw.ts'
import type { Target } from './target.ts'

const depth = 20_000

/** Values that parsers tend to mishandle: other types, extreme numbers, inherited names, and deep nesting. */
const hardValues = [
  ...'null true [] {} [null] [[]] "" nil 0 -0 -1 0.5 1e999 4294967296 9007199254740993 -9223372036854775809'.split(' '),
  ...String.raw`"__proto__" "constructor" toString {"toString":0} "\ud800" "\u0000" "\U00110000" é`.split(' '),
  `${'['.repeat(depth)}${']'.repeat(depth)}`,
  `${'{"a":'.repeat(depth)}0${'}'.repeat(depth)}`,
]

/** A string, a word or number, a run of spaces, or any other character. */
const token = /"(?:[^"\\\n]|\\.)*"|[\w.+-]+| +|[^]/g

/** Makes a few edits, mostly of whole tokens, so that the result often still has the syntax of the original. */
export function mutateText(draw: Draw, original: string, corpus: readonly string[]): Uint8Array {
  if (draw.chance(0.15)) return mutate(draw, Buffer.from(original), [Buffer.from(draw.of(corpus))])

  const tokens = original.match(token) ?? ['']
  const valuePositions = tokens.flatMap((text, at) => (/^["\w[{-]/.test(text) ? [at] : []))

  for (let edits = draw.below(4); edits > 0; edits--) {
    const at = valuePositions.length > 0 && draw.chance(0.8) ? draw.of(valuePositions) : draw.below(tokens.length)
    const kind = draw.below(20)
    // Replace a whole value with a hard one, replace a token with one from the corpus, delete it, or repeat it.
    if (kind < 10) tokens.fill('', at, endOfValue(tokens, at))[at] = draw.of(hardValues)
    else if (kind < 17) tokens[at] = draw.of(draw.of(corpus).match(token) ?? [''])
    else if (kind < 19) tokens[at] = ''
    else tokens[at] = (tokens[at] ?? '').slice(0, 20).repeat(draw.of([2, 5000]))
  }

  return Buffer.from(tokens.join(''))
}

/** The position after the token at `from`, or after its closing bracket if it opens one. */
function endOfValue(tokens: readonly string[], from: number): number {
  let open = 0
  for (let at = from; at < tokens.length; at++) {
    if (tokens[at] === '[' || tokens[at] === '{') open++
    if (tokens[at] === ']' || tokens[at] === '}') open--
    if (open <= 0) return at + 1
  }
  return tokens.length
}

/** A target for a text parser. Inputs are edited copies of the valid texts. */
export function textTarget(corpus: readonly string[], run: (text: string) => boolean): Target {
  return {
    input: (draw) => mutateText(draw, draw.of(corpus), corpus),
    run: (input) => run(Buffer.from(input).toString()),
  }
}
