/** The protocols that `synod chain dev` runs. */
export const chainEngineNames = ['proof-of-work', 'proof-of-stake', 'delegated-proof-of-stake'] as const

export type ChainEngineName = (typeof chainEngineNames)[number]
