/** A target for Synod: an absolute maximum or minimum, or a maximum as a fraction of etcd's value. */
export type Target = { readonly most: number } | { readonly least: number } | { readonly ofEtcd: number }

/** One measured quantity. */
export interface Figure {
  /** Includes the unit. */
  readonly title: string
  readonly target?: Target
}

const figures = {
  memory: { title: 'resident memory of a member, bytes per key', target: { ofEtcd: 0.8 } },
  restart: { title: '`kill -9` to the first linearizable read, s', target: { ofEtcd: 0.7 } },
  puts: { title: 'puts per second, 256 at a time' },
  putsKept: { title: 'puts per second, relative to a store with 1,000 keys', target: { least: 0.7 } },
  withoutSnapshot: { title: 'p99 of puts, 256 at a time, without a snapshot, ms' },
  snapshot: { title: 'p99 during a snapshot, relative to the above', target: { most: 1.5 } },
  writtenByMany: { title: 'write amplification, including snapshots', target: { most: 3 } },
  writtenByOne: { title: 'write amplification, one put at a time', target: { most: 3 } },
  range: { title: 'p99 of puts during reads of 100,000 keys, ms', target: { ofEtcd: 1 } },
  follower: { title: 'catch-up time of a wiped follower, s', target: { ofEtcd: 1 } },
  besideFollower: { title: 'p99 of puts during that catch-up, ms', target: { ofEtcd: 1 } },
} as const satisfies Readonly<Record<string, Figure>>

export type FigureName = keyof typeof figures

/** The results of one row. */
export type Values = { readonly [Name in FigureName]?: number }

export const allFigures: readonly (readonly [FigureName, Figure])[] = Object.entries(figures) as [FigureName, Figure][]

/** Formats the target, with whether Synod meets it. */
export function formatVerdict(target: Target, theirs: number, ours: number): string {
  const [text, isMet] =
    'most' in target
      ? [`≤ ${target.most}`, ours <= target.most]
      : 'least' in target
        ? [`≥ ${target.least}`, ours >= target.least]
        : [`≤ ${target.ofEtcd}x etcd's`, ours <= target.ofEtcd * theirs]
  return `${text}: ${isMet ? 'met' : '**missed**'}`
}
