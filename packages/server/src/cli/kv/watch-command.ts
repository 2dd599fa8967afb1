import type { WatchedEvent } from 'synod/internal/wire'
import { parseTime } from '../../config/options.ts'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { runChild } from '../child.ts'
import { withClient } from '../client.ts'
import { follow } from '@synod/client/internal/cluster'
import { printParts } from './kv-commands.ts'
import { intervalOf } from './kv-requests.ts'
import type { RangeOptions } from './kv-commands.ts'
import { keyValueJson, printed, printJson, printLine } from '../../terminal/output.ts'
import { quotedBytes } from '../../terminal/key-text.ts'

export interface WatchOptions extends RangeOptions {
  readonly rev?: number
  readonly prevKv?: boolean
  readonly progressNotify?: boolean
}

/**
 * `synod watch`: prints every change to the keys, and optionally runs a command for each, until stopped. Resumes at
 * another member if the current one fails.
 *
 * `words` are all positional arguments, and `afterDashes` is the part of them that came after `--`. For example,
 * `watch key -- ls -l` gives the words `key ls -l`, of which `ls -l` are after the dashes.
 */
export async function watch(
  words: readonly string[],
  afterDashes: readonly string[],
  options: WatchOptions,
): Promise<never> {
  const { key, end, command } = splitArguments(words, afterDashes)
  const watched = {
    ...intervalOf(key, end, options),
    // 0 starts with the next change.
    startRevision: options.rev ?? 0,
    prevKv: options.prevKv === true,
  }

  return withClient(options, async (client) => {
    for await (const { events, revision } of follow(client, watched, parseTime(options.commandTimeout))) {
      // A response without events only reports the revision that the watch has reached.
      if (events.length === 0 && options.progressNotify === true) printProgress(revision, options)

      for (const event of events) {
        printEvent(event, options)
        if (command.length === 0) continue

        const exitCode = await runForEvent(command, event)
        if (exitCode !== exitCodes.ok) throw new CommandError(`${command.join(' ')}: exit code ${exitCode}`, exitCode)
      }

      // Wait until standard output has taken these lines. Otherwise a slow reader would make them pile up in memory.
      await printed()
    }
    throw new CommandError('the watch has ended')
  })
}

interface WatchArguments {
  readonly key: string
  readonly end: string | undefined
  readonly command: readonly string[]
}

/** Splits the arguments into the range (a key, and perhaps an end) and the command to run. */
function splitArguments(words: readonly string[], afterDashes: readonly string[]): WatchArguments {
  // The usual forms: `watch key`, or `watch key -- ls`.
  const beforeDashes = words.slice(0, words.length - afterDashes.length)
  if (beforeDashes.length > 0) return watchArguments(beforeDashes, afterDashes)

  // A key that begins with `-` must itself come after `--`. A command then follows a second one: `watch -- -key -- ls`.
  const secondDashesAt = words.indexOf('--')
  if (secondDashesAt > 0) return watchArguments(words.slice(0, secondDashesAt), words.slice(secondDashesAt + 1))

  // Such a key without a command: `watch -- -key`.
  return watchArguments(words, [])
}

function watchArguments(range: readonly string[], command: readonly string[]): WatchArguments {
  const [key = '', end, ...surplus] = range
  if (surplus.length > 0)
    throw new UsageError(`${surplus.join(' ')}: a command that runs for each change comes after --`)
  return { key, end, command }
}

/** Runs the command, and returns its exit code. It gets the event in the same environment variables as with etcdctl. */
async function runForEvent(command: readonly string[], { isDeletion, kv }: WatchedEvent): Promise<number> {
  return runChild(command, {
    ETCD_WATCH_REVISION: String(kv.modRevision),
    ETCD_WATCH_EVENT_TYPE: isDeletion ? 'DELETE' : 'PUT',
    ETCD_WATCH_KEY: quotedBytes(kv.key),
    ETCD_WATCH_VALUE: quotedBytes(kv.value),
  }).ended
}

function printProgress(revision: number, { json }: WatchOptions): void {
  if (json === true) printJson({ type: 'progress', revision })
  else printLine(`progress notify: ${revision}`)
}

function printEvent({ isDeletion, kv, prevKv }: WatchedEvent, options: WatchOptions): void {
  if (options.json === true) {
    const previous = prevKv === undefined ? {} : { prevKv: keyValueJson(prevKv) }
    printJson({ type: isDeletion ? 'delete' : 'put', ...keyValueJson(kv), ...previous })
    return
  }

  const before = prevKv === undefined ? [] : [prevKv.key, prevKv.value]
  printLine(isDeletion ? 'DELETE' : 'PUT')
  printParts(options, ...before, kv.key, kv.value)
}
