import { startSettingGroups, type StartOptions } from './start-settings.ts'

/** The flag of each field that `StartOptions` requires. */
const flags = {
  name: '--name',
  listenClientUrls: '--listen-client-urls',
  initialClusterToken: '--initial-cluster-token',
  initialClusterState: '--initial-cluster-state',
  engine: '--engine',
  heartbeatInterval: '--heartbeat-interval',
  electionTimeout: '--election-timeout',
  quotaBackendBytes: '--quota-backend-bytes',
  snapshotCount: '--snapshot-count',
  maxRequestBytes: '--max-request-bytes',
  logLevel: '--log-level',
  logFormat: '--log-format',
} satisfies Partial<Record<keyof StartOptions, string>>

/** No compiler stops a JavaScript program from leaving out a required option. It then gets its flag's default. */
export function withRequiredOptions(options: StartOptions): StartOptions {
  const settings = Object.values(startSettingGroups).flat()
  const completed: Record<string, unknown> = { ...options }

  for (const [field, flag] of Object.entries(flags))
    completed[field] ??= settings.find((setting) => setting.flag === flag)?.fallback

  return { ...options, ...completed }
}
