import { etcdFlags, featureGates, sharedEtcdFlags } from '../../packages/server/src/config/etcd/etcd-flags.ts'
import type { Treatment } from '../../packages/server/src/config/etcd/etcd-flags.ts'
import { anchorOf } from '../links.ts'
import { blocks, fromHelp, table } from './markdown.ts'

/** The section of the configuration page that says how each of etcd's flags is treated. */
export function etcdFlagsSection(): string {
  const rows = [
    ...sharedEtcdFlags.map((flag) => [`[\`${flag}\`](#${anchorOf(flag)})`, 'Works', '']),
    ...Object.entries(etcdFlags).map(rowOf),
  ]
  return blocks(
    "## etcd's flags",
    'These are the flags of etcd 3.5 to 3.7, for `synod start` and `synod etcd`. An ignored flag causes a warning at startup, and a refused one stops the start. The values after "unless" describe what Synod does anyway, and are accepted silently.',
    table(['Flag', 'Treatment', 'Reason'], rows),
    table(['Feature gate', 'Treatment', 'Reason'], Object.entries(featureGates).map(rowOf)),
  )
}

function rowOf([name, treatment]: readonly [string, Treatment | undefined]): string[] {
  if (treatment === undefined) throw new Error(`${name} has no treatment`)
  const code = `\`${name}\``
  if ('sameAs' in treatment) return [code, `Works as \`${treatment.sameAs}\``, '']
  if ('gates' in treatment) return [code, 'See the next table', '']
  const accepted = treatment.accepted?.filter((value) => value !== '') ?? []
  const unless = accepted.length === 0 ? '' : ` unless \`${accepted.join('`, `')}\``
  return 'refused' in treatment
    ? [code, `Refused${unless}`, fromHelp(treatment.refused)]
    : [code, `Ignored${unless}`, fromHelp(treatment.ignored)]
}
