import { copyFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Cluster } from './cluster/cluster.ts'
import { chartImages } from './cluster/images.ts'

// Runs an empty cluster until it is interrupted. main.ts has written `enter`.

const cluster = await Cluster.start(await chartImages())
await cluster.addNodes('node', 5)

const enter = join(tmpdir(), 'enter')
const kubeconfig = join(tmpdir(), 'kubeconfig')
copyFileSync(cluster.plane.kubeconfig, kubeconfig)
console.log(`The cluster is running. Stop it with Ctrl-C or SIGTERM.

  ${enter} helm install synod packaging/chart --set image=synod:current
  ${enter} kubectl get pods
  ${enter} bash

Kubeconfig: ${kubeconfig} (it works only through enter)
Images:     ${[...cluster.host.images.keys()].join(', ')}
Volumes:    ${cluster.host.folder}/CLAIM_UID
Pod logs:   ${cluster.host.logs}`)
