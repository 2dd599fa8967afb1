import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { WrongOption } from './options.ts'

const scripts = join(import.meta.dirname, '..')

/** Sources of an etcd to compare with. */
const sources = [
  { about: 'etcd 3.7, built by Go (bench/build-etcd)', script: 'build-etcd', name: 'built' },
  { about: "Debian's, unpacked into bench/.cache (bench/fetch-etcd)", script: 'fetch-etcd', name: 'debian' },
] as const

/** An etcd on this machine, and its source. */
export interface FoundEtcd {
  readonly path: string
  readonly from: string
}

/** The values of `--etcd` other than a path. */
export const etcdNames: readonly string[] = sources.map(({ name }) => name)

/**
 * Resolves `asked`, the value of `option`, which is a path or the name of a source. The default is etcd 3.7, to which
 * the targets refer. Throws `WrongOption` if that etcd is unavailable.
 */
export function findEtcd(asked: string = 'built', option: string = '--etcd'): FoundEtcd {
  const source = sources.find(({ name }) => name === asked)
  if (source === undefined) {
    if (!existsSync(asked))
      throw new WrongOption(
        `${option} is ${asked}: there is no such file. Expected a path or one of ${etcdNames.join(', ')}`,
      )
    return { path: asked, from: `named by ${option}` }
  }
  const made = spawnSync(join(scripts, source.script), { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
  if (made.status === 0) return { path: made.stdout.trim(), from: source.about }
  const reason = (made.error?.message ?? made.stderr).trim().split('\n').at(-1) ?? ''
  throw new WrongOption(`bench/${source.script} failed: ${reason}\nName another etcd with ${option}.`)
}
