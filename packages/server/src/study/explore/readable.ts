import { isInstance } from 'synod/internal/core'
import { valueText } from 'synod/internal/simulator'

/**
 * Phrases of the model checker, with their wording for people. Replay files identify events by their text, and scripts
 * read `--json`, so both keep the original.
 */
const phrases: readonly (readonly [RegExp, string])[] = [
  [/, and not for the last time$/, ', and a duplicate stays in flight'],
  [/: what was written is durable$/, ': the disk sync completes'],
  [/^losses, but for this: .*/, 'message loss as a separate step (a message that is never delivered covers it)'],
  [/^messages that arrive twice$/, 'duplicate messages'],
  [/^disks that are late: .*/, 'slow disks (every write is durable immediately)'],
  [/^a leader that looks whether it still has a quorum: .*/, "the leader's quorum check, which is disabled"],
  [/^a member that no longer hears the leader of the last ballot: [^;]*/, 'election timeouts in the last ballot'],
  [/; a leader that looks whether it still has a quorum$/, "; the leader's quorum check, which is disabled"],
  [/^ballots of those who want to know what was chosen, .*/, 'ballots that only ask which value was chosen'],
  [/: nothing comes of it$/, ', which has no effect'],
  [/^what follows when somebody asks for a view after /, 'view changes beyond view '],
  [/^what follows when somebody is beyond round /, 'rounds after round '],
  [/^syncs that are late$/, 'slow disks (every write is durable immediately)'],
  [/ hears view-changes of /, ' receives view-change messages from '],
  [/ hears (pre-prepare|new-view) /, ' receives $1 '],
  [/ hears (prepare|commit) /, ' receives a quorum of $1s for '],
  [/ loses patience/, ' times out'],
  [/^runs that begin otherwise than: .*/, 'runs that do not start with the events of --begin, which --json lists'],
  [/^these events: .*/, 'the events that --begin leaves out, which --json lists'],
  [/^more timeouts of (\S+) than (\d+), \d+ times$/, 'more $1 timeouts than $2'],
  [/^(more .* than \d+), \d+ times$/, '$1'],
  [/^\d+ transitions beyond /, 'states beyond '],
  [/ or 1 rounds\b/, ' or 1 round'],
]

const stringToken = /"(?:[^"\\]|\\.)*"/.source
/** Matches strings too, so that the braces inside them are skipped. */
const brackets = new RegExp(`${stringToken}|[{}]`, 'g')
/** The model checker's encoding is JSON, except for byte arrays (`<1 2>`), `-` for undefined, and non-finite numbers. */
const notJson = new RegExp(`${stringToken}|<([\\d ]*)>|Infinity|NaN|-(?![\\dI])`, 'g')

/** Rewrites the text of an event, a state or a limit for people. Encoded objects become `name=value` pairs. */
export function readable(text: string): string {
  let result = text.split('\n').map(rewriteObjects).join('\n')
  for (const [phrase, wording] of phrases) result = result.replace(phrase, wording)
  return result
}

/** A numbered list of events. */
export function pathLines(path: readonly { readonly event: string }[]): string[] {
  return path.map(({ event }, i) => `${String(i + 1).padStart(4)}  ${readable(event)}`)
}

/** Replaces each outermost `{…}` in a line with `name=value` pairs. */
function rewriteObjects(line: string): string {
  let result = ''
  // The position in `line` up to which `result` is complete.
  let copied = 0
  let depth = 0

  for (const { 0: token, index } of line.matchAll(brackets)) {
    if (token === '{') {
      depth++
      if (depth > 1) continue

      result += line.slice(copied, index)
      copied = index
    } else if (token === '}' && depth > 0) {
      depth--
      if (depth > 0) continue

      result += objectText(line.slice(copied, index + 1))
      copied = index + 1
    }
  }

  return result + line.slice(copied)
}

/** Formats one encoded object, by turning it into JSON first. `reviveBytes` then restores its byte arrays. */
function objectText(encoded: string): string {
  const json = encoded.replaceAll(notJson, (token, bytes: string | undefined) => {
    if (bytes !== undefined) return `{"<bytes>":[${bytes.replaceAll(' ', ',')}]}`
    if (token === '-') return 'null'
    // JSON has no infinity, but this number is parsed as one.
    if (token === 'Infinity') return '1e999'
    if (token === 'NaN') return '"NaN"'
    return token
  })

  try {
    return valueText(JSON.parse(json, reviveBytes))
  } catch (error) {
    // A model's own text may use braces for something else, such as a set.
    if (isInstance(error, SyntaxError)) return encoded
    throw error
  }
}

function reviveBytes(_name: string, value: unknown): unknown {
  const bytes = (value as { readonly '<bytes>'?: number[] } | null)?.['<bytes>']
  return bytes === undefined ? value : Uint8Array.from(bytes)
}
