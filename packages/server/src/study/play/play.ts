import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { statSync } from 'node:fs'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isError } from 'synod/internal/core'
import { isExploration } from 'synod/internal/explorer'
import type { DescribedSpace } from 'synod/internal/lab'
import { valueText, writeArtefact } from 'synod/internal/simulator'
import { printLine } from '../../terminal/output.ts'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { builtSite, type Site } from '../../http/site.ts'
import { explorationIn } from '../explore/artefact.ts'
import { modelNamed, spaceOf } from '../explore/models.ts'
import { modelFor, recordPath, withDescription } from '../explore/own-protocol.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { serveSite } from './site.ts'
import { artefactIn } from '../simulate/artefact-file.ts'
import { checkPlan } from '../simulate/plan-shape.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import { protocolOf } from '../simulate/protocols.ts'
import { checkRun } from './check-run.ts'
import { findLesson, type ListedLesson } from './find-lesson.ts'
import { stepTapeIn, withTape } from './tape-format.ts'
import { recordTape } from './tape.ts'

export interface PlayOptions {
  readonly port: number
  /** Default: only when run in a terminal. */
  readonly open?: boolean
  /** The module of the user's own protocol, to simulate the run again instead of showing its recording. */
  readonly protocol?: string
}

/** `synod play`: serves the playground on this machine until Ctrl-C. Throws a `CommandError`. */
export async function play(argument: string | undefined, { port, open, protocol }: PlayOptions): Promise<number> {
  const { fragment, run } = await pageFor(argument, protocol)
  const site = new Map(playground())
  if (run !== undefined) site.set('/run.json', { type: 'application/json', bytes: Buffer.from(run) })

  const server = serveSite(site)
  const boundPort = await listen(server, port)
  const address = `http://127.0.0.1:${boundPort}/${fragment}`
  printLine(`The playground is at ${address}\nPress Ctrl-C to stop.`)
  if (open ?? process.stdout.isTTY) showInBrowser(address)

  const interruption = new Interruption()
  interruption.endBy(() => {
    server.close()
    server.closeAllConnections()
  })
  await once(server, 'close')
  interruption.release()
  return exitCodes.ok
}

/** Returns the files of the page, which packages/web builds. */
function playground(): Site {
  const site = builtSite('site')
  if (site === undefined) throw new CommandError('the page is not built yet: run npm run build:pages')
  return site
}

/**
 * Returns the URL fragment to open, and the text of the replay file to serve beside the page, if any. `#file` makes the
 * page load that file, and `#s=NAME` opens a lesson. `module` is `--protocol`. Throws `UsageError`.
 */
async function pageFor(
  argument: string | undefined,
  module: string | undefined,
): Promise<{ fragment: string; run?: string }> {
  if (module !== undefined) return { fragment: '#file', run: await recordOwnRun(argument, module) }
  if (argument === undefined) return { fragment: '' }
  if (namesLesson(argument)) return { fragment: `#s=${findLesson(argument, lessons())}` }
  return { fragment: '#file', run: readReplayFile(argument) }
}

/**
 * Whether the argument is meant as a lesson. A file of that name takes precedence, but a folder such as `raft` does
 * not.
 */
function namesLesson(argument: string): boolean {
  if (!/^[\w-]+$/.test(argument)) return false

  const stats = statSync(argument, { throwIfNoEntry: false })
  return stats === undefined || stats.isDirectory()
}

function lessons(): readonly ListedLesson[] {
  const listing = playground().get('/lessons.json')
  return JSON.parse(new TextDecoder().decode(listing?.bytes)) as ListedLesson[]
}

/** Returns the text of a replay file. Throws `UsageError` if the page could not show it. */
function readReplayFile(file: string): string {
  if (/\.m?[jt]s$/.test(file))
    throw new UsageError(`${file} is a module, not a replay file. To get one, run: npx synod simulate ${file}`)

  const text = readText(file)
  // A file comes either from the model checker (an exploration) or from the simulator.
  if (isExploration(text)) {
    const { model, bounds } = explorationIn(file, text)
    // Without a recording, the page builds the model itself. This throws if the model or its bounds are invalid.
    if (stepTapeIn(file, text) === undefined) spaceOf(modelNamed(model), bounds)
  } else {
    checkRun(file, text)
  }
  return text
}

/** Repeats a replay file's run with the user's protocol, and returns the file's text with a new recording. */
async function recordOwnRun(file: string | undefined, module: string): Promise<string> {
  if (file === undefined)
    throw new UsageError('--protocol needs a replay file, which `synod simulate` writes when a run fails')

  const text = readText(file)
  if (isExploration(text)) {
    const exploration = explorationIn(file, text)
    return withDescription(module, (description) => {
      const model = modelFor(file, exploration, description)
      return recordPath(model.space(exploration.bounds) as DescribedSpace, exploration)
    })
  }

  const artefact = artefactIn(file, text)
  const subject = await subjectOfFile(module)
  const { plan } = artefact
  if (plan.protocol !== subject.name)
    throw new UsageError(`${file} is a replay file for ${plan.protocol}, not for ${subject.name}`)

  checkPlan(`${file}: plan`, plan, protocolOf(subject, { argument: module, settings: undefined, describe: valueText }))
  return withTape(writeArtefact(artefact), recordTape(subject, plan, Infinity))
}

/** Returns the port that was bound, which the system chooses if `port` is 0. */
async function listen(server: Server, port: number): Promise<number> {
  server.listen(port, '127.0.0.1')
  try {
    await once(server, 'listening')
  } catch (cause) {
    const isInUse = isError(cause) && 'code' in cause && cause.code === 'EADDRINUSE'
    if (!isInUse) throw cause

    throw new CommandError(`port ${port} is in use: choose another --port, or none`, exitCodes.failed, { cause })
  }
  return (server.address() as AddressInfo).port
}

/** The command that opens a URL on each platform. All others use `xdg-open`. */
const browsers: Readonly<Record<string, readonly [command: string, ...args: string[]]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
}

function showInBrowser(address: string): void {
  const [command, ...args] = browsers[process.platform] ?? ['xdg-open']
  const opener = spawn(command, [...args, address], { stdio: 'ignore', detached: true })
  // If there is no browser, the user can still open the printed address.
  opener.on('error', () => undefined)
  opener.unref()
}
