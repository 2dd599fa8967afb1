import { memberNames } from '../run.ts'
import { checkAfterFaults } from './healing.ts'
import { causeIncident } from './incidents.ts'
import type { IncidentName } from './plan.ts'
import { currentCluster, pause, until, type JoiningTrial } from './trial.ts'

/** Starts the members with empty disks, and lets the list grow, while incidents happen. Then the faults end. */
export async function playJoiningScenario(trial: JoiningTrial): Promise<void> {
  const { plan, deployment } = trial
  const [firstSize = 0, ...laterSizes] = plan.sizes

  const deployAll = async (): Promise<void> => {
    await deploy(trial, firstSize)
    for (const size of laterSizes) {
      await until(trial, 5000, () => currentCluster(trial) !== undefined)
      await pause(trial, 2000)
      await deploy(trial, size)
    }
  }
  await Promise.all([deployAll(), causeIncidents(trial)])

  deployment.note('*', 'the faults end')
  deployment.disturbances.end()
  await checkAfterFaults(trial)
}

/** Gives the first `size` names a list of that length. The new ones start soon, and the old ones restart much later. */
async function deploy(trial: JoiningTrial, size: number): Promise<void> {
  const { deployment } = trial
  const list = memberNames.slice(0, size)

  const startNew = async (name: string): Promise<void> => {
    await pause(trial, 600)
    const computer = deployment.addComputer(name)
    deployment.note(computer.id, `starts with a list of ${size}`)
    deployment.configure(name, list)
    deployment.giveAddress(computer)
    deployment.putInService(computer)
  }

  const restartOld = async (name: string): Promise<void> => {
    await pause(trial, 4000)
    await until(trial, 5000, () => !trial.busyNames.has(name))

    const computer = deployment.holderOf(name)
    deployment.note(computer.id, `restarts with a list of ${size}`)
    deployment.configure(name, list)
    deployment.kill(computer)
    deployment.startIfDown(computer)
  }

  await Promise.all(list.map(async (name) => (deployment.names.includes(name) ? restartOld(name) : startNew(name))))
}

async function causeIncidents(trial: JoiningTrial): Promise<void> {
  const { plan, deployment } = trial
  const inProgress: Promise<void>[] = []
  const begin = (incident: IncidentName): void =>
    void inProgress.push(causeIncident(trial, incident).catch((error: unknown) => deployment.fail(error)))

  await until(trial, 5000, () => deployment.names.length === plan.sizes[0])
  for (const incident of plan.earlyIncidents) {
    // These two are most dangerous while all members are still empty.
    const isUrgent = incident === 'startDuplicate' || incident === 'restartFounders'
    await pause(trial, isUrgent ? 20 : 600)
    begin(incident)
  }

  await until(trial, 6000, () => (currentCluster(trial)?.history.floor ?? 0) > 0)
  for (const incident of plan.incidents) {
    await pause(trial, 2500)
    begin(incident)
  }
  await Promise.all(inProgress)
}
