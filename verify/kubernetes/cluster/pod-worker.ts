import { spawn } from 'node:child_process'
import type { ChildProcessWithoutNullStreams as Child } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { containerCommand, containerPid } from '../../deployment/image.ts'
import type { Api } from './api.ts'
import type { Images, Mounts } from './images.ts'
import type { Network } from './network.ts'
import { pathOf, portOf } from './objects.ts'
import type { Labels, Pod, Probe, Variable } from './objects.ts'
import { Readiness } from './readiness.ts'
import { Volumes } from './volumes.ts'

export interface Host {
  readonly api: Api
  readonly network: Network
  readonly images: Images
  /** For the volumes. */
  readonly folder: string
  /** For the pods' logs. */
  readonly logs: string
}

/** The exit code of a process that SIGKILL has ended. */
const killedExitCode = 137
const tickMs = 1000

/** Signals the process in a container, if there is one. */
function signal(wrapper: Child | undefined, name: NodeJS.Signals): void {
  const isRunning = wrapper?.exitCode === null && wrapper.signalCode === null
  const pid = isRunning && wrapper.pid !== undefined ? containerPid(wrapper.pid) : undefined
  try {
    if (pid !== undefined) process.kill(pid, name)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/**
 * Does for one pod what the kubelet does: runs and restarts its container, probes it, reports its status and stops it.
 * It probes and restarts sooner than the kubelet, and enforces neither liveness probes nor resource limits.
 */
export class PodWorker {
  /** The output of all its containers. */
  log = ''
  private readonly host: Host
  private readonly pod: Pod
  private readonly address: string
  private readonly volumes: Volumes
  /** The container's main process, and those of `kubectl exec`, which end with it. */
  private processes: Child[] = []
  private mounts: Mounts = []
  private env: Labels = {}
  private starts = 0
  /** Undefined until the container has passed its startup probe. */
  private readiness: Readiness | undefined
  private exit: { readonly code: number; readonly at: number } | undefined
  private reported = ''

  constructor(host: Host, pod: Pod) {
    this.host = host
    this.pod = pod
    this.address = host.network.attach()
    this.volumes = new Volumes(host.api, host.folder, pod)
  }

  async run(): Promise<void> {
    for (; this.deadline() === undefined; await sleep(tickMs)) {
      const mounts = await this.volumes.sync()
      if (this.isDue() && mounts !== undefined) this.start(mounts)
      await this.report(this.processes.length > 0 && (await this.probe()))
    }

    await this.terminate()
    this.host.network.detach(this.address)
    await this.report(false)
    const preconditions = { uid: this.pod.metadata.uid }
    await this.host.api.change('DELETE', pathOf(this.pod), { gracePeriodSeconds: 0, preconditions })
  }

  /** The command shares the container's files and network, but does not see its processes. */
  exec(command: readonly string[]): Child | undefined {
    return this.processes.length === 0 ? undefined : this.spawn(command, [])
  }

  /** Suspends the container's main process, which can then only be killed. */
  freeze(): void {
    signal(this.processes[0], 'SIGSTOP')
  }

  /** When the container is killed. Undefined until the pod is deleted. */
  private deadline(): number | undefined {
    const { namespace, name, uid } = this.pod.metadata
    const current = this.host.api.find('pods', namespace, name)?.metadata
    if (current?.uid !== uid) return 0
    return current.deletionTimestamp === undefined ? undefined : Date.parse(current.deletionTimestamp)
  }

  private isFinished(): boolean {
    if (this.processes.length > 0) return false
    const ends = { Always: false, OnFailure: this.exit?.code === 0, Never: this.exit !== undefined }
    return ends[this.pod.spec.restartPolicy] || this.deadline() !== undefined
  }

  private isDue(): boolean {
    const backoffMs = 1000 * (this.starts - 1)
    return this.processes.length === 0 && !this.isFinished() && Date.now() >= (this.exit?.at ?? 0) + backoffMs
  }

  private start(mounts: Mounts): void {
    const [{ command, args }] = this.pod.spec.containers
    const env = this.environment()
    if (env === undefined) return

    Object.assign(this, { env, mounts, readiness: undefined })
    // As in Kubernetes, `$(NAME)` stands for an environment variable, and `$$` for a dollar sign.
    const expand = (text: string): string =>
      text.replaceAll(/\$\$|\$\((\w+)\)/g, (all, name?: string) => (name === undefined ? '$' : (env[name] ?? all)))
    const main = this.spawn(command?.map(expand), args?.map(expand))
    if (main === undefined) return

    this.starts++
    for (const output of [main.stdout, main.stderr]) output.on('data', (chunk) => this.print(String(chunk)))
    main.on('exit', (code) => {
      this.exit = { code: code ?? killedExitCode, at: Date.now() }
      this.print(`[the container exited with ${this.exit.code}]\n`)
      for (const child of this.processes) signal(child, 'SIGKILL')
      this.processes = []
    })
  }

  /** Undefined if a variable's source is missing. */
  private environment(): Labels | undefined {
    const env: Record<string, string> = {}
    for (const variable of this.pod.spec.containers[0].env ?? []) {
      const value = this.valueOfVariable(variable)
      if (value === undefined) return undefined
      env[variable.name] = value
    }
    return env
  }

  private valueOfVariable({ value = '', valueFrom }: Variable): string | undefined {
    if (valueFrom === undefined) return value

    const { api } = this.host
    const { name, namespace } = this.pod.metadata
    const { fieldRef, configMapKeyRef: setting, secretKeyRef: secret } = valueFrom
    if (fieldRef?.fieldPath === 'metadata.name') return name
    if (setting !== undefined) return api.find('configmaps', namespace, setting.name)?.data?.[setting.key]

    const encoded = secret && api.find('secrets', namespace, secret.name)?.data?.[secret.key]
    return encoded === undefined ? undefined : atob(encoded)
  }

  private spawn(command: readonly string[] | undefined, args: readonly string[] | undefined): Child | undefined {
    const { metadata, spec } = this.pod
    const pulled = this.host.images.get(spec.containers[0].image)
    if (pulled === undefined) return undefined

    const { runAsUser, runAsGroup = 0 } = spec.securityContext
    const user = runAsUser === undefined ? pulled.image.config.User : `${runAsUser}:${runAsGroup}`
    const resolver = [
      { source: this.host.network.hostsFile(metadata.namespace), target: '/etc/hosts', readOnly: true },
      { source: '/etc/nsswitch.conf', target: '/etc/nsswitch.conf', readOnly: true },
    ]
    const mounts = [...pulled.mounts, ...resolver, ...this.mounts]
    const container = { command, args, env: this.env, user, hostname: metadata.name, mounts }

    const child = spawn('nsenter', [`--net=/run/netns/${this.address}`, ...containerCommand(pulled.image, container)])
    this.processes.push(child)
    return child
  }

  private print(text: string): void {
    const { namespace, name } = this.pod.metadata
    this.log += text
    appendFileSync(join(this.host.logs, `${namespace}.${name}.log`), text)
  }

  private async probe(): Promise<boolean> {
    const passes = async (probe: Probe | undefined): Promise<boolean> => {
      if (probe === undefined) return true
      const url = `http://${this.address}:${portOf(this.pod, probe.httpGet.port)}${probe.httpGet.path}`
      return fetch(url, { signal: AbortSignal.timeout(3000) }).then(
        ({ ok }) => ok,
        () => false,
      )
    }

    const [{ startupProbe, readinessProbe }] = this.pod.spec.containers
    if (this.readiness === undefined && !(await passes(startupProbe))) return false

    this.readiness ??= new Readiness(readinessProbe?.failureThreshold ?? 1)
    this.readiness.record(await passes(readinessProbe))
    return this.readiness.isReady
  }

  /** Waits for the `preStop` sleep, sends SIGTERM, and sends SIGKILL at the deadline. */
  private async terminate(): Promise<void> {
    const runUntil = async (end: number): Promise<void> => {
      while (this.processes.length > 0 && Date.now() < Math.min(end, this.deadline() ?? 0)) await sleep(50)
    }

    await runUntil(Date.now() + 1000 * (this.pod.spec.containers[0].lifecycle?.preStop?.sleep?.seconds ?? 0))
    if (Date.now() < (this.deadline() ?? 0)) signal(this.processes[0], 'SIGTERM')
    await runUntil(Infinity)
    for (; this.processes.length > 0; await sleep(50)) signal(this.processes[0], 'SIGKILL')
  }

  private state(): [phase: string, container: object] {
    const exitCode = this.exit?.code ?? killedExitCode
    if (this.processes.length > 0) return ['Running', { running: {} }]
    if (this.isFinished()) return [exitCode === 0 ? 'Succeeded' : 'Failed', { terminated: { exitCode } }]
    if (this.starts > 0) return ['Running', { waiting: { reason: 'CrashLoopBackOff' } }]
    const isPulled = this.host.images.has(this.pod.spec.containers[0].image)
    return ['Pending', { waiting: { reason: isPulled ? 'ContainerCreating' : 'ErrImagePull' } }]
  }

  private async report(ready: boolean): Promise<void> {
    const [{ name, image }] = this.pod.spec.containers
    const [phase, state] = this.state()
    const containerStatuses = [{ name, image, ready, state, restartCount: Math.max(0, this.starts - 1) }]
    if (this.reported === JSON.stringify(containerStatuses)) return
    this.reported = JSON.stringify(containerStatuses)

    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: new Date() }]
    const status = { phase, podIP: this.address, conditions, containerStatuses }
    await this.host.api.change('PATCH', `${pathOf(this.pod)}/status`, {
      metadata: { uid: this.pod.metadata.uid },
      status,
    })
  }
}
