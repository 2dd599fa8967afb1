import { mkdirSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { replicate } from 'synod'
import type { ClusterStatus } from 'synod/internal/replicate/admin'
import { expect, onTestFinished, test } from 'vitest'
import { machine } from '../../../test/fixtures/replicate/notes-machine.ts'
import { Cluster, longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'
import { statusText } from './status-text.ts'

test("every member's status has the archive's lag, which only the leader knows", async () => {
  const names = ['a', 'b']
  const cluster = await Cluster.withPortsFor(names.length)
  mkdirSync(cluster.path('archive'))
  const archive = { url: pathToFileURL(cluster.path('archive')).href }

  const members = await Promise.all(
    names.map(async (node) => replicate({ ...cluster.options(node, names), machine, archive })),
  )
  onTestFinished(async () => {
    await Promise.all(members.map(async (member) => member.close()))
  })

  for (const node of names) {
    await expect
      .poll(async () => (await cluster.runAt([node], 'status')).stdout, longTimeout)
      .toMatch(/^archive file:.*, lineage \d{8}T\d{6}Z-\w+: up to date$/m)
  }

  // A failing store is shown with its reason.
  const status = JSON.parse((await cluster.run('status', '--json')).stdout) as ClusterStatus
  const failing = { url: 's3://b', lineage: null, lagSeconds: 61.24, problem: 'cannot upload the log: it is full' }
  expect(statusText({ ...status, archive: failing })).toContain(
    'archive s3://b: a lag of 61.2 s\nthe archive cannot upload the log: it is full\n',
  )
})
