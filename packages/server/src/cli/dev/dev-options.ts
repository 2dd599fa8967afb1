import { attacks } from 'synod/internal/lab/pbft'
import type { Attack } from 'synod/internal/lab/pbft'
import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { sharedSettings, startSettings } from '../../config/start-settings.ts'
import { UsageError } from '../../base/exit.ts'
import { environmentName, yesOrNo } from '../../config/options.ts'

// The options of `synod cluster dev`, and the checks that they need beyond those of the command line parser.

export interface DevOptions {
  readonly nodes: number
  readonly engine: EngineName
  readonly dataDir: string
  /** m1's client port. Its peer port is the next one, and each further member takes the next two. */
  readonly basePort: number
  readonly tls?: boolean | string
  /** Comma-separated entries such as `m2=equivocate`. */
  readonly adversary?: string
  /** Warnings about etcd settings that have no effect in Synod. */
  readonly ignored?: readonly string[]
  /** Error messages about `ETCD_*` environment variables that Synod does not read, but that are unsafe to ignore. */
  readonly unread?: readonly string[]
  /** The settings that all members share, under their camelCase names. */
  readonly [shared: string]: string | number | boolean | readonly string[] | undefined
}

/** Parses `--adversary`, such as `m2=equivocate`. Returns the attack of each member that is to misbehave, by name. */
export function adversariesIn({ adversary, nodes, engine }: DevOptions): ReadonlyMap<string, Attack> {
  const adversaries = new Map<string, Attack>()
  if (adversary === undefined) return adversaries
  if (!faultModels[engine].isByzantine)
    throw new UsageError('--adversary needs --engine pbft: the other engines do not tolerate Byzantine faults')

  for (const part of adversary.split(',')) {
    // Split at the first equals sign only.
    const [name = '', attackName] = part.trim().split(/=(.*)/s)
    const attack = attacks.find((known) => known === attackName)
    if (attack === undefined)
      throw new UsageError(
        `--adversary ${JSON.stringify(part)}: expected a member and an attack, such as m2=equivocate. The attacks are ${attacks.join(', ')}`,
      )

    const isMember = /^m[1-9]\d?$/.test(name) && Number(name.slice(1)) <= nodes
    if (!isMember) throw new UsageError(`--adversary ${JSON.stringify(part)}: the members are m1 to m${nodes}`)
    if (adversaries.has(name)) throw new UsageError(`--adversary names ${name} twice`)
    adversaries.set(name, attack)
  }
  return adversaries
}

export type Environment = Readonly<Record<string, string | undefined>>

/** Rejects environment variables for settings that must differ between members. */
export function rejectPerMemberVariables(environment: Environment): void {
  const allowed = new Set(['--data-dir', ...sharedSettings.map(({ flag }) => flag)])
  for (const { flag } of startSettings) {
    const name = environmentName(flag)
    const value = environment[name] ?? ''
    const isUnsetOrFalse = value === '' || yesOrNo(value) === false
    if (allowed.has(flag) || isUnsetOrFalse) continue
    throw new UsageError(`${name} is set, but cluster dev gives each member its own ${flag}: unset it`)
  }
}
