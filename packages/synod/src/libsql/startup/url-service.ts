import { Rejected, type Logger } from '../../core/index.ts'
import { clusterStatus } from '../../replicate/admin/cluster-status.ts'
import type { StatementMonitor } from '../../replicate/admin/running-statements.ts'
import { replicaOf, type Replicated } from '../../replicate/replicated.ts'
import type { StartWaits } from '../../runtime/start-waits.ts'
import type { TunnelUser } from '../../runtime/transport/context.ts'
import { Gate } from './gate.ts'
import type { UrlServer } from '../hrana/server.ts'
import type { HttpSettings } from '../hrana/http-options.ts'

/** Ties the server of the option `http` to the start and the stop of its member. */
export class UrlService {
  /** All streams share it. Like a client's, it is held while a `setup` runs. */
  readonly gate: Gate = new Gate()
  private readonly settings: HttpSettings
  private readonly log: Logger
  private server: UrlServer | undefined

  constructor(settings: HttpSettings, log: Logger) {
    this.settings = settings
    this.log = log
  }

  /** This comes before the member's start, so that `/health` can say that it is starting. */
  async listen(waits: StartWaits): Promise<TunnelUser> {
    const { UrlServer } = await import('../hrana/server.ts')

    this.server = new UrlServer(this.settings, this.gate, this.log)
    await this.server.listen(waits)
    return this.server.tunnelUser
  }

  started(
    replicated: Replicated<unknown, never, unknown>,
    statements: StatementMonitor,
    sqlMetrics: () => string,
  ): void {
    const { local } = replicaOf(replicated)

    this.server?.serveFor({
      id: local.self,
      isReady: () => this.gate.isOpen && replicated.ready,
      canHandOver: () => this.gate.isOpen && replicated.members.length > 1,
      prometheusMetrics: () => replicated.prometheusMetrics() + sqlMetrics(),
      status: () => clusterStatus(replicaOf(replicated)),
      statements,
    })
  }

  metrics(): string {
    return this.server?.metrics() ?? ''
  }

  /** Fails the statements that have not reached the member, and all later ones. */
  shut(): void {
    this.gate.shut(new Rejected('this member is closing', { code: 'stopping' }))
  }

  /** Lets the open transactions end, unless the gate is shut, and then closes the port. */
  async stop(): Promise<void> {
    await this.server?.drain()
    this.shut()
    this.server?.close()
  }
}
