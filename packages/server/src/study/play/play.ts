import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { statSync } from 'node:fs'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isError } from 'synod/internal/core'
import { printLine } from '../../terminal/output.ts'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { builtSite, type Site } from '../../http/site.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { defaultPort } from './default-port.ts'
import { serveSite } from './site.ts'
import { findLesson, type ListedLesson } from './find-lesson.ts'
import { readReplayFile, recordWithUserProtocol } from './replay-file.ts'

export interface PlayOptions {
  /** Default: `defaultPort`, or a free port if that one is in use. */
  readonly port?: number
  /** Default: only when run in a terminal. */
  readonly open?: boolean
  /** The module of the user's own protocol, to simulate the run again instead of showing its recording. */
  readonly protocol?: string
}

/**
 * `synod play`: serves the playground, a web page that shows runs of protocols, on this machine until Ctrl-C. The
 * argument is a lesson or a replay file to open. Throws a `CommandError`.
 */
export async function play(argument: string | undefined, { port, open, protocol }: PlayOptions): Promise<number> {
  const { fragment, run } = await pageFor(argument, protocol)
  const site = new Map(playgroundFiles())
  if (run !== undefined) site.set('/run.json', { type: 'application/json', bytes: Buffer.from(run) })

  const server = serveSite(site)
  const boundPort = await listen(server, port)
  const address = `http://127.0.0.1:${boundPort}/${fragment}`
  printLine(`The playground is at ${address}\nPress Ctrl-C to stop.`)
  if (open ?? process.stdout.isTTY) showInBrowser(address)

  // Ctrl-C closes the server, which ends the wait below.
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
function playgroundFiles(): Site {
  const site = builtSite('site')
  if (site === undefined) throw new CommandError('the page is not built yet: run npm run build:pages')
  return site
}

/**
 * Decides what the page opens first. Returns the URL's `fragment`: `#s=NAME` opens a lesson, and `#file` makes the page
 * load a replay file from this server. In the latter case, `run` is the text of that file. Throws `UsageError`.
 */
async function pageFor(
  argument: string | undefined,
  protocolFile: string | undefined,
): Promise<{ fragment: string; run?: string }> {
  if (protocolFile !== undefined)
    return { fragment: '#file', run: await recordWithUserProtocol(argument, protocolFile) }
  if (argument === undefined) return { fragment: '' }
  if (namesLesson(argument)) return { fragment: `#s=${findLesson(argument, listLessons())}` }
  return { fragment: '#file', run: readReplayFile(argument) }
}

/**
 * Whether the argument is meant as a lesson. A file of that name takes precedence, but a folder such as `raft` does
 * not.
 */
function namesLesson(argument: string): boolean {
  const isPlainName = /^[\w-]+$/.test(argument)
  if (!isPlainName) return false

  const stats = statSync(argument, { throwIfNoEntry: false })
  return stats === undefined || stats.isDirectory()
}

function listLessons(): readonly ListedLesson[] {
  const listing = playgroundFiles().get('/lessons.json')
  return JSON.parse(new TextDecoder().decode(listing?.bytes)) as ListedLesson[]
}

/** Returns the port that was bound, which the system chooses if `port` is 0. */
async function listen(server: Server, port: number | undefined): Promise<number> {
  server.listen(port ?? defaultPort, '127.0.0.1')
  try {
    await once(server, 'listening')
  } catch (cause) {
    const isInUse = isError(cause) && 'code' in cause && cause.code === 'EADDRINUSE'
    if (!isInUse) throw cause
    if (port !== undefined)
      throw new CommandError(`port ${port} is in use: choose another --port, or none`, exitCodes.failed, { cause })

    // A student may open a replay file while another `synod play` serves the course.
    printLine(`Port ${defaultPort} is in use, so this page will not show your progress in the course.`)
    return listen(server, 0)
  }
  return (server.address() as AddressInfo).port
}

/** The command that opens a URL on each platform. All others use `xdg-open`. */
const browsers: Readonly<Record<string, readonly [command: string, ...args: string[]]>> = {
  darwin: ['open'],
  // The empty argument is the window title that `start` expects first.
  win32: ['cmd', '/c', 'start', ''],
}

function showInBrowser(address: string): void {
  const [command, ...args] = browsers[process.platform] ?? ['xdg-open']
  const opener = spawn(command, [...args, address], { stdio: 'ignore', detached: true })
  // If there is no browser, the user can still open the printed address.
  opener.on('error', () => undefined)
  opener.unref()
}
