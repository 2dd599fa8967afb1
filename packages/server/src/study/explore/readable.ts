import { rewriteObjects } from './encoded-objects.ts'

// Rewrites the model checker's descriptions of events, states and search limits for people to read. The model checker's
// own wording cannot change, because replay files identify events by their text, and scripts read it from `--json`.

/**
 * Each phrase of the model checker or of a protocol's model, with its replacement. There are two kinds:
 *
 * - A pattern that begins with `^` matches the description of a limit, which says what the search has left out. For
 *   example, "syncs that are late" becomes "slow disks (every write is durable immediately)".
 * - Most others match a part of an event. For example, "a loses patience" becomes "a times out".
 *
 * The order matters, because each replacement is applied to the result of the previous ones.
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
