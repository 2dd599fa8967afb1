// Finds `synod replicate serve` among a container's processes. A health check is not given the container's arguments.

import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { environmentName } from '../../config/options.ts'
import { defaultHttpListen } from '../replicate/serve-flags.ts'

interface Process {
  readonly args: readonly string[]
  /** Each as NAME=VALUE. */
  readonly variables: readonly string[]
}

const flag = '--http-listen'

/** Returns the `host:port` at which this container's `serve` is reached, or undefined if none is running. */
export function servedAddress(procFolder = '/proc'): string | undefined {
  const server = containerProcesses(procFolder).find(({ args }) => args.join('\0').includes('\0replicate\0serve\0'))
  if (server === undefined) return undefined

  const listen =
    flagValue(server.args) ?? valueAfter(`${environmentName(flag)}=`, server.variables) ?? defaultHttpListen
  return listen.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::\]:/, '[::1]:')
}

function flagValue(args: readonly string[]): string | undefined {
  const joinedWithValues = args.map((word, at) => (word === flag ? `${flag}=${args[at + 1]}` : word))
  return valueAfter(`${flag}=`, joinedWithValues)
}

/** As for the command itself, the last value counts, and an empty one sets nothing. */
function valueAfter(prefix: string, words: readonly string[]): string | undefined {
  const word = words.findLast((candidate) => candidate.startsWith(prefix) && candidate !== prefix)
  return word?.slice(prefix.length)
}

/** A container may see the host's processes too. Its own are those that share its mounts. */
function containerProcesses(procFolder: string): Process[] {
  if (!existsSync(join(procFolder, 'self/ns/mnt'))) return []

  const mountsOf = (pid: string): string => readlinkSync(join(procFolder, pid, 'ns/mnt'))
  const listIn = (pid: string, file: string): string[] => readFileSync(join(procFolder, pid, file), 'utf8').split('\0')
  const ownMounts = mountsOf('self')

  const processes: Process[] = []
  for (const pid of readdirSync(procFolder).filter((name) => /^\d+$/.test(name))) {
    try {
      if (mountsOf(pid) === ownMounts)
        processes.push({ args: listIn(pid, 'cmdline'), variables: listIn(pid, 'environ') })
    } catch (error) {
      const isGoneOrForeign = ['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(
        (error as NodeJS.ErrnoException).code ?? '',
      )
      if (!isGoneOrForeign) throw error
    }
  }
  return processes
}
