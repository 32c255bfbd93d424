class ApplicationJob < ActiveJob::Base
  self.enqueue_after_transaction_commit = Rails::VERSION::MAJOR >= 8 ? true : :always
end
