/**
 * The names of the log engines, and their fault models. Code that depends on the engine reads its fault model and never
 * compares a name. This module does not load the engines, so the command line can use it at no cost.
 *
 * @module
 */
import { byzantineFaults, crashFaults, type FaultModel } from '../../core/index.ts'

/**
 * The protocol that orders a cluster's commands. All members run the same one, and a data directory cannot change it.
 * PBFT tolerates Byzantine faults in fewer than a third of the members.
 */
export type EngineName = 'raft' | 'multi-paxos' | 'pbft'

export const faultModels: Readonly<Record<EngineName, FaultModel>> = {
  raft: crashFaults,
  'multi-paxos': crashFaults,
  pbft: byzantineFaults,
}

export const engineNames = /* @__PURE__ */ Object.keys(faultModels) as readonly EngineName[]

export const defaultEngine: EngineName = 'raft'

export function isEngineName(name: unknown): name is EngineName {
  return engineNames.includes(name as EngineName)
}

/**
 * Returns the fault model for the engine name that a server has reported. A missing or unknown name gives the default
 * engine's model. That is right for etcd, which runs Raft and reports no name.
 */
export function reportedFaultModel(name: string | undefined): FaultModel {
  return faultModels[isEngineName(name) ? name : defaultEngine]
}
