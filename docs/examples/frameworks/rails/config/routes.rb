Rails.application.routes.draw do
  post "messages/orders", to: "messages#orders"
  get "messages/health", to: "messages#health"
end
