import { expect, test } from 'vitest'
import { recoveryTermAfter } from '../../core/recovery.ts'
import { currentLineage } from './lineages.ts'
import type { ArchiveParts } from './parts.ts'

function lineageAt(cluster: string, term: number): string | undefined {
  const archiveLineage = { name: 'first', origin: 'c1/0' }
  return currentLineage({
    cluster,
    member: { status: { term } },
    machine: { state: { archiveLineage } },
  } as ArchiveParts)
}

test('a lineage ends with a recovery, and with a change of the cluster ID', () => {
  expect(lineageAt('c1', 7)).toBe('first')
  expect(lineageAt('c1', recoveryTermAfter(7))).toBeUndefined()
  expect(lineageAt('c2', 7)).toBeUndefined()
})
