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
 * another member if the current one fails. `words` are all positional arguments, and `afterDashes` those after `--`.
 */
export async function watch(
  words: readonly string[],
  afterDashes: readonly string[],
  options: WatchOptions,
): Promise<never> {
  const { key, end, command } = splitArguments(words, afterDashes)
  const followed = {
    ...intervalOf(key, end, options),
    // 0 starts with the next change.
    startRevision: options.rev ?? 0,
    prevKv: options.prevKv === true,
  }

  return withClient(options, async (client) => {
    for await (const { events, revision } of follow(client, followed, parseTime(options.commandTimeout))) {
      if (events.length === 0 && options.progressNotify === true) printProgress(revision, options)
      for (const event of events) {
        print(event, options)
        if (command.length === 0) continue
        const exitCode = await runForEvent(command, event)
        if (exitCode !== exitCodes.ok) throw new CommandError(`${command.join(' ')}: exit code ${exitCode}`, exitCode)
      }
      // Fetch no more changes than the reader of standard output can take.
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

/**
 * The arguments after `--` are the command: `watch key -- ls`. But a key that begins with `-` must come after `--` too,
 * and then the command follows a second one: `watch -- -key -- ls`.
 */
function splitArguments(words: readonly string[], afterDashes: readonly string[]): WatchArguments {
  const beforeDashes = words.slice(0, words.length - afterDashes.length)
  if (beforeDashes.length > 0) return watchArguments(beforeDashes, afterDashes)

  const secondDashes = words.indexOf('--')
  if (secondDashes > 0) return watchArguments(words.slice(0, secondDashes), words.slice(secondDashes + 1))
  return watchArguments(words, [])
}

function watchArguments(range: readonly string[], command: readonly string[]): WatchArguments {
  const [key = '', end, ...more] = range
  if (more.length > 0) throw new UsageError(`${more.join(' ')}: a command that runs for each change comes after --`)
  return { key, end, command }
}

/** Passes the event in the same environment variables as etcdctl. */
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

function print({ isDeletion, kv, prevKv }: WatchedEvent, options: WatchOptions): void {
  if (options.json === true) {
    const previous = prevKv === undefined ? {} : { prevKv: keyValueJson(prevKv) }
    printJson({ type: isDeletion ? 'delete' : 'put', ...keyValueJson(kv), ...previous })
    return
  }

  const before = prevKv === undefined ? [] : [prevKv.key, prevKv.value]
  printLine(isDeletion ? 'DELETE' : 'PUT')
  printParts(options, ...before, kv.key, kv.value)
}
