import { resolve } from 'node:path'
import { faultModels } from 'synod/internal/assembly/names'
import { checkDataDir } from '../../config/data-dir.ts'
import { devCertificates } from './dev-certificates.ts'
import { claimDirectory, writeShape } from '../../terminal/dev-directory.ts'
import { UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { DevCluster } from './dev-cluster.ts'
import { adversariesIn, rejectPerMemberVariables, type DevOptions, type Environment } from './dev-options.ts'
import { refuseLibraryData } from '../../snapshots/library-directory.ts'

/**
 * `synod cluster dev`: runs several members on this machine, each in its own process. This process only starts them,
 * reports events and forwards stop signals. A member that dies is not restarted, because users kill members to see how
 * the others react. The command to restart it is printed instead.
 */
export async function clusterDev(options: DevOptions, environment: Environment): Promise<number> {
  checkDataDir(options.dataDir)
  rejectPerMemberVariables(environment)
  // `unread` has an error message for each `ETCD_*` variable that Synod does not read, and that is unsafe to ignore.
  const [variableError] = options.unread ?? []
  if (variableError !== undefined) throw new UsageError(variableError)

  const { nodes, basePort, engine } = options
  const { initialMembers, isByzantine } = faultModels[engine]
  const tls = isYes(options.tls)
  const dataDir = resolve(options.dataDir)

  // Every engine (consensus protocol) except PBFT can run with a single member.
  if (nodes < initialMembers.min)
    throw new UsageError('--engine pbft needs at least four members to tolerate one Byzantine fault: add --nodes 4')

  // A flag such as `--adversary m2=equivocate` makes a member misbehave. This maps each such member to its attack.
  const adversaries = adversariesIn(options)

  // The directory records these options, so that a later run can check that it describes the same cluster.
  const shape = { nodes, basePort, tls, engine }
  refuseLibraryData(dataDir)
  claimDirectory(dataDir, shape)

  // The same directory of certificates has the keys for TLS, and the keys with which PBFT members sign messages.
  const certificates = tls || isByzantine ? await devCertificates(dataDir, nodes) : undefined
  const tlsCertificates = tls ? certificates : undefined
  const signingKeys = isByzantine ? certificates : undefined

  const cluster = new DevCluster(options, tlsCertificates, signingKeys, adversaries)
  try {
    // A member that "equivocates" signs contradictory messages, after which the cluster cannot be restarted. So once
    // the cluster is ready, note that member's name in the directory, where the next run will find it.
    const equivocator = [...adversaries.keys()].find((name) => adversaries.get(name) === 'equivocate')
    const onReady = (): void => {
      if (equivocator !== undefined) writeShape(dataDir, { ...shape, equivocator })
    }
    return await cluster.run(onReady)
  } finally {
    cluster.close()
  }
}
