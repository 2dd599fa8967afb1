/**
 * Looks at a simulated archive at once, without the delays of a listing.
 *
 * @module
 */
import {
  isLineageName,
  latestKeyOf,
  parseKey,
  type Listed,
  type ObjectName,
} from '../../../../packages/synod/src/replicate/archive/layout.ts'
import { decodeLatest } from '../../../../packages/synod/src/replicate/archive/objects.ts'
import { Survey } from '../../../../packages/synod/src/replicate/archive/restore/survey.ts'
import type { MemoryStore } from './memory-store.ts'

/** The names of the lineages, oldest first. */
export function lineagesIn({ objects }: MemoryStore): string[] {
  const folders = [...objects.keys()].map((key) => key.slice(0, key.indexOf('/')))
  return [...new Set(folders)].filter(isLineageName).toSorted()
}

/** Whether the object says only who uses the archive and how, and nothing about its history. */
export function isUpkeepKey(key: string): boolean {
  return key === 'clock' || /^[^/]+\/(?:leases|keep)\//.test(key)
}

/** Returns what a restore would find in the lineage, which is by default the newest one. */
export function surveyOf(store: MemoryStore, lineage: string = lineagesIn(store).at(-1) ?? ''): Survey {
  const listed = [...store.objects.keys()].toSorted().flatMap((key): Listed<ObjectName>[] => {
    const name = parseKey(lineage, key)
    return name === undefined ? [] : [{ ...name, key, size: store.objects.get(key)?.length ?? 0 }]
  })
  const listing = {
    snapshots: listed.filter((object) => object.type === 'snapshot'),
    segments: listed.filter((object) => object.type === 'segment'),
    gaps: listed.filter((object) => object.type === 'gap'),
  }

  const latestKey = latestKeyOf(lineage)
  const latest = store.objects.get(latestKey)
  return new Survey(lineage, listing, latest && decodeLatest(latestKey, latest))
}

/** Describes something that was restorable `before` and is not `after`, although it is the newest or from `since` on. */
export function lossBetween(before: Survey, after: Survey, since: number): string | undefined {
  const newest = before.ranges.at(-1)
  const needed = before.ranges.filter((range) => range === newest || range.to.time >= since)

  for (const { from, to } of needed) {
    const neededFrom = Math.min(Math.max(from.time, since), to.time)
    const isKept = after.ranges.some(
      (range) => range.from.time <= neededFrom && range.to.index >= to.index && range.to.time >= to.time,
    )
    if (!isKept) return `the times from ${neededFrom} to ${to.time} (index ${to.index}) can no longer all be restored`
  }
  return undefined
}

/** Returns the value of a metric such as `archive_lag_seconds`, or undefined if the member does not report it. */
export function metricOf(member: { prometheusMetrics(): string }, name: string): number | undefined {
  const [, value] = new RegExp(`^synod_replicate_${name} (.+)$`, 'm').exec(member.prometheusMetrics()) ?? []
  return value === undefined ? undefined : Number(value)
}
