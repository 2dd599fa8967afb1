import { resolve } from 'node:path'
import { readBytes } from '../../../base/input.ts'
import { decodeText } from '../../../base/text-decoding.ts'
import type { Finding } from '../finding.ts'

/** How etcd is started, as `synod doctor --etcd` reads it from a systemd unit, a Pod manifest or another file. */
export interface EtcdDeployment {
  /** etcd's command line, without the program. */
  readonly args: readonly string[]
  /** The environment variables that are settings of etcd or Synod. */
  readonly variables: Readonly<Record<string, string>>
  /** The names of settings whose values come from somewhere that cannot be read here, such as a Kubernetes Secret. */
  readonly unresolved: readonly string[]
  /** Results for the doctor's report from reading the files, such as a warning about a malformed line. */
  readonly findings: readonly Finding[]
  /** Translates a path in etcd's settings, which may be relative or inside a container, to one on this machine. */
  readonly locate: (path: string) => string
  /** The memory limit of the unit or the container. Infinity if there is none. */
  readonly memoryBytes: number
  /** True for a container without `runAsUser`, which therefore runs as the default user of its image. */
  readonly runsAsImageUser: boolean
}

/** The defaults, for a file that says nothing about the process that runs etcd. */
export const plainDeployment: EtcdDeployment = {
  args: [],
  variables: {},
  unresolved: [],
  findings: [],
  locate: (path) => resolve(path),
  memoryBytes: Infinity,
  runsAsImageUser: false,
}

export function isSettingVariable(name: string): boolean {
  return /^(ETCD|SYNOD)_/.test(name)
}

/** Reads a text file of at most 2 MB, and converts its line ends to `\n`. Throws a `UsageError` if it cannot. */
export function readDeploymentFile(file: string): string {
  const nameInErrors = file
  const bytes = readBytes(file, nameInErrors, { bytes: 2_000_000 })
  return decodeText(bytes, nameInErrors).replaceAll(/\r\n?/g, '\n')
}

/** Groups each flag with its separate value: `--name a --debug` becomes `[['--name', 'a'], ['--debug']]`. */
export function groupFlags(words: readonly string[]): string[][] {
  const flags: string[][] = []
  for (const word of words) {
    const previous = flags.at(-1)
    const isFlag = /^--?[a-z]/.test(word)
    if (isFlag || previous === undefined) flags.push([word])
    else previous.push(word)
  }
  return flags
}
