/**
 * The layer below `Client`, which the `synod` command uses: any RPC of etcd's API, with failover between members.
 *
 * @module
 */
export { Client } from './client.ts'
export { Cluster } from './cluster/cluster.ts'
export type { ChangeOptions } from './cluster/cluster.ts'
export type { Endpoint } from './cluster/endpoint.ts'
export { explained } from './cluster/member-errors.ts'
export { ClusterReplaced, Compacted, LeaseLost, Rejected, Unknown } from './errors.ts'
export { follow } from './watches/follow.ts'
export { Mirror } from './watches/mirror.ts'
export { prefixEnd } from './keys.ts'
export { Lease } from './leases/lease.ts'
export { Leases } from './leases/leases.ts'
export type { Credentials } from './cluster/login.ts'
export { renewalsPerTime, renewLease } from './leases/renewal.ts'
export { renewalProgram } from './leases/renewal-thread.ts'
export { holders } from './locks/holders.ts'
export { takeTurn } from './locks/turn.ts'
export type { Holder } from './locks/holders.ts'
export type { Turn } from './locks/turn.ts'
