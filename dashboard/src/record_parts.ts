// Names for parts of the generated records.
import type { EvaluationPoint, History, StepsPage } from "./records";

export type Step = StepsPage["steps"][number];

// Only the first page of a run's history has these members.
export type TrainingHistory = Partial<Pick<History, "steps" | "spec" | "validations">>;

// The page keeps only these members of a run's many evaluations.
export type Point = Omit<EvaluationPoint, "reward_version" | "speedup_compile" | "compile_timeout">;
