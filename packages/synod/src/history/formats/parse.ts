import type { History } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { readCases } from './cases.ts'
import { readJepsenLog } from './jepsen.ts'
import { readPorcupineKeyValue } from './porcupine.ts'
import { isHeader, readJsonLines } from './json-lines.ts'
import { linesOf, malformed, parseJson } from './lines.ts'

const knownFormats =
  'a history: our own JSON lines ({"synod":"history",…}), Porcupine\'s key-value lines ({:process …}), ' +
  'a Jepsen log (INFO  jepsen.util - …), or a list of cases ([{"name":…}])'

/**
 * Parses all histories in a file, detecting its format. Throws `MalformedHistory` with the line and what was expected.
 */
export function parseHistories(content: string): readonly History[] {
  const lines = linesOf(content)
  const [first] = lines
  if (first === undefined) throw new MalformedHistory(`expected ${knownFormats}, found nothing`)

  // The first line tells the format, in the order of `knownFormats`.
  if (isHeader(first.text)) return readJsonLines(lines)
  if (/^\{\s*:/.test(first.text)) return [readPorcupineKeyValue(lines)]
  if (/^INFO\s+jepsen\.util/.test(first.text)) return [readJepsenLog(lines)]
  // A list of cases is one JSON value, so the whole file is parsed as if it were a single line.
  if (first.text.startsWith('[')) return readCases(parseJson({ number: 1, text: content }, 'a list of cases'))
  throw malformed(first.number, knownFormats, first.text)
}

/**
 * Parses a history in any format that `synod check` reads. Throws `MalformedHistory` if the text is invalid, or
 * contains several histories.
 */
export function parseHistory(content: string): History {
  const [history, ...others] = parseHistories(content)
  if (history === undefined || others.length > 0)
    throw new MalformedHistory(`expected one history, found ${others.length + 1}: parseHistories reads them all`)
  return history
}
