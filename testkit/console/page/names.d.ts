// The types of names.js, which page.go generates.

/** Kafka's name of each API key. */
export const apis: Record<number, string>

/** Kafka's name and description of each error code. */
export const errors: Record<number, [name: string, description: string]>
